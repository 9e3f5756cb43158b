// Snoozes, the rates and settings of groups, and keys in the task state.
#include <gmock/gmock.h>

#include "server/queue/rows/row_kinds.h"
#include "server/queue/views/demand.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

using TaskCustomerTest = CustomerFixture;

TEST_F(TaskCustomerTest, ASnoozeIsExactAndUsesNoAttempt) {
  Add({Task("a")});
  Configure([](auto* settings) {
    settings->set_max_attempts(1);
    settings->set_retry_delay_us(60 * kSecondUs);
  });
  const Command snooze = Snooze(TakeOne(), kSecondUs);
  Run({snooze});
  Pass(kSecondUs - 1);
  EXPECT_THAT(Drain(), IsEmpty());
  Pass(1);
  const LeasedTaskOutcome again = TakeOne();
  EXPECT_EQ(again.attempt(), 1U);
  EXPECT_EQ(again.snoozes(), 1U);
  EXPECT_EQ(Status(snooze), storage::v1::LEASE_STATUS_ALREADY_DONE);
}

TEST_F(TaskCustomerTest, TheLongestSnoozeHoldsTheGroupAndNoOther) {
  Add({Of("a", "a1"), Of("a", "a2"), Of("a", "a3")});
  const LeaseOutcome two = Take(2);
  Run({SnoozeGroup(two.tasks(0), 5 * kSecondUs), SnoozeGroup(two.tasks(1), kSecondUs)});
  Add({Of("a", "urgent", 9), Of("b", "b1")});
  Pass(5 * kSecondUs - 1);
  EXPECT_THAT(Drain(), ElementsAre("b1"));
  Pass(1);
  EXPECT_THAT(Drain(), ElementsAre("urgent", "a1", "a2", "a3"));
}

TEST_F(TaskCustomerTest, ABucketOutlivesItsTasksAndGoesWhenItIsFull) {
  Add({Of("a", "a1")});
  LimitGroups(1000, 1);
  Run({Ack("a1", TakeOne().token())});
  Restart();
  Add({Of("a", "a2", 3)});
  const Hints hints = machine_->TakeHints();
  EXPECT_EQ(hints.ready.at(0).ready, 0U);
  EXPECT_EQ(hints.next_due_us, now_us_ + kSecondUs);
  Pass(kSecondUs - 1);
  EXPECT_THAT(Drain(), IsEmpty());
  Pass(1);
  EXPECT_THAT(Drain(), ElementsAre("a2"));
  Pass(kSecondUs);
  Tick();
  EXPECT_EQ(RowsOf(RowKind::kGroup) + RowsOf(RowKind::kGroupDue), 0);
}

TEST_F(TaskCustomerTest, ASuspectSharesTheRateOfItsGroup) {
  Add({Of("a", "a1"), Of("a", "a2")});
  LimitGroups(1000, 1);
  TakeOne();
  Pass(31 * kSecondUs);
  EXPECT_THAT(Drain(), ElementsAre("a1"));
  Pass(kSecondUs);
  EXPECT_THAT(Drain(), ElementsAre("a2"));
}

TEST_F(TaskCustomerTest, ANewRateAndADeletionReachMoreGroupsThanOneStep) {
  std::vector<storage::v1::TaskToAdd> tasks;
  tasks.reserve(2200);
  for (int i = 0; i < 2200; ++i) tasks.push_back(Of(std::to_string(i / 2), std::to_string(i)));
  Add(tasks);
  LimitGroups(1, 1);
  EXPECT_EQ(Drain().size() + Drain().size(), 1100U);
  LimitGroups(0, 0);
  Restart();
  Sweep();
  LimitGroups(1, 1);
  EXPECT_EQ(Drain().size() + Drain().size(), 1100U);
  Command remove;
  remove.mutable_delete_queue()->set_queue("q");
  remove.mutable_delete_queue()->set_number(Counts().number);
  remove.mutable_delete_queue()->set_force(true);
  Run({Pause("without tasks"), remove});
  Sweep();
  EXPECT_EQ(RowsOf(RowKind::kGroup) + RowsOf(RowKind::kGroupDue) + RowsOf(RowKind::kQueue), 0);
}

TEST_F(TaskCustomerTest, ALateCopyOfAPauseDoesNotUndoTheResume) {
  Add({Of("a", "a1")});
  const Command pause = Pause("a");
  Run({pause});
  EXPECT_THAT(Drain(), IsEmpty());
  Run({Resume("a"), pause});
  EXPECT_THAT(Drain(), ElementsAre("a1"));
}

TEST_F(TaskCustomerTest, TheHoldsOfGroupsMoveWithTheTimesOfABackup) {
  Add({Of("a", "a1"), Of("b", "b1"), Of("b", "b2")});
  LimitGroups(500, 1);
  Run({SnoozeGroup(Take(2).tasks(0), 5 * kSecondUs)});
  Add({Of("a", "a2")});
  const MapTable::Rows rows = table_.rows();
  table_.Clear();
  for (const auto& [key, value] : rows) {
    const ShiftedRow row = ShiftRow(key, value, kWindowUs);
    table_.Put(row.key, row.value);
  }
  Restart();
  Pass(kWindowUs + 2 * kSecondUs - 1);
  EXPECT_THAT(Drain(), IsEmpty());
  Pass(1);
  EXPECT_THAT(Drain(), ElementsAre("b2"));
  Pass(3 * kSecondUs);
  EXPECT_THAT(Drain(), ElementsAre("a1"));
}

TEST_F(TaskCustomerTest, AReplacementKeepsThePlaceAndTheTurn) {
  for (const std::string group : {"", "a"}) {
    Add({Keyed(Of(group, group + "old")), Of(group + group, group + "other"), Keyed(Of(group, group + "new"))});
    EXPECT_THAT(Drain(), ElementsAre(group + "new", group + "other"));
    Cancel(group + "new");
  }
  EXPECT_EQ(RowsOf(RowKind::kReplaceable), 0);
}

TEST_F(TaskCustomerTest, AReplacementDoesNotHideHowLongItsKeyWasReady) {
  Add({Keyed(Task("1"))});
  Pass(kSecondUs);
  Add({Keyed(Task("2"))});
  EXPECT_EQ(Counts().longest_ready_us, kStartUs);
}

TEST_F(TaskCustomerTest, TheSuspectsOfAPausedGroupAreNoDemand) {
  Add({Of("a", "a1"), Of("b", "b1")});
  Take(2);
  Pass(31 * kSecondUs);
  Run({Pause("a")});
  EXPECT_EQ(ReadDemand(table_, machine_->lease_index(), "q").At(now_us_), 1U);
}

TEST_F(TaskCustomerTest, ATaskThatWasDeliveredIsNotReplaced) {
  Add({Keyed(Task("1"))});
  Run({Nack("1", TakeOne().token())});
  Add({Keyed(Task("2"))});
  Run({Ack("1", TakeOne().token())});
  Add({Keyed(Task("3"))});
  EXPECT_THAT(Drain(), ElementsAre("3"));
}

TEST_F(TaskCustomerTest, ABusyKeyIsDueAfterItsLongestDelay) {
  for (int i = 0; i < 5; ++i) {
    Add({Keyed(DelayedTask(std::to_string(i), 3 * kSecondUs), 5 * kSecondUs)});
    EXPECT_THAT(Drain(), IsEmpty());
    Pass(kSecondUs);
  }
  EXPECT_THAT(Drain(), ElementsAre("4"));
}

TEST_F(TaskCustomerTest, ALateRepeatReplacesNothingDespiteAShortDedupWindow) {
  Add({Keyed(Task("old"))});
  Configure([](auto* settings) { settings->set_dedup_window_us(kSecondUs); });
  Add({Keyed(Task("new"))});
  Pass(kKeyedIdKeptUs - 1);
  Add({Keyed(Task("old"))});
  EXPECT_THAT(Drain(), ElementsAre("new"));
}

TEST_F(TaskCustomerTest, AFullQueueTakesOnlyReplacementsThatFit) {
  Add({Keyed(Task("1", "xx"))});
  Configure([](auto* settings) {
    settings->set_max_tasks(1);
    settings->set_max_bytes(3);
  });
  Command both = EnqueueTasks({Keyed(Task("2", "xxx")), Keyed(Task("3", "xxx"))});
  both.mutable_enqueue()->set_atomic(true);
  EXPECT_THAT(Exceptions(RunOne(both)), IsEmpty());
  EXPECT_THAT(Exceptions(Add({Keyed(Task("4", "xxxx"))})), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_FULL));
  EXPECT_THAT(Drain(), ElementsAre("3"));
}

TEST_F(TaskCustomerTest, SweepingAPurgedTaskSparesTheKeyOfANewOne) {
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({EnqueueTasks({Keyed(Task("1"))}), purge, EnqueueTasks({Keyed(Task("2"))})});
  Sweep();
  Add({Keyed(Task("3"))});
  EXPECT_THAT(Drain(), ElementsAre("3"));
}

}  // namespace
}  // namespace fila::queue::testing
