// One task of a key runs at a time, and no older payload runs after a newer one.
#include <gmock/gmock.h>

#include <functional>
#include <string>
#include <vector>

#include "server/queue/views/wait_causes.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class KeyTurns : public CustomerFixture {
 protected:
  void Reject(const LeasedTaskOutcome& task) {
    Command nack = Nack(task.task_id(), task.token());
    nack.mutable_nack()->set_reject(true);
    Run({nack});
  }
  void RedriveAll() {
    Command command;
    command.mutable_redrive()->set_queue("q");
    command.mutable_redrive()->set_max_tasks(100);
    Run({command});
  }
};

TEST_F(KeyTurns, ANewerTaskWaitsForTheRunningOneCanBeReplacedAndBlocksNobody) {
  Add({Keyed(Task("v1"))});
  const LeasedTaskOutcome running = TakeOne();
  Add({Keyed(Task("v2")), Task("other")});
  EXPECT_EQ(TakeOne().task_id(), "other");
  Add({Keyed(Task("v3"))});
  for (int i = 0; i < 3; ++i) {
    Run({Extend("v1", running.token(), 30 * kSecondUs)});
    Pass(9 * kSecondUs);
    Restart();
    EXPECT_THAT(Drain(), IsEmpty());
  }
  storage::v1::TaskPage page = ReadTask(table_, "q", "v3").value();
  AddHolds(table_, machine_->lease_index(), "q", 1, &page);
  ASSERT_EQ(page.tasks(0).holds_size(), 1);
  EXPECT_EQ(page.tasks(0).holds(0).kind(), storage::v1::Hold::KIND_KEY);
  EXPECT_EQ(page.tasks(0).holds(0).holders(0).task_id(), "v1");
  EXPECT_THAT(Ids(Run({Ack("v1", running.token()), LeaseUpTo(9)})[1].lease()), ElementsAre("v3"));
}

TEST_F(KeyTurns, EveryEndOfALeaseLetsTheNewerOneRun) {
  const std::vector<std::function<void(const LeasedTaskOutcome&)>> endings = {
      [this](const auto& task) { Run({Nack(task.task_id(), task.token(), kSecondUs)}); },
      [this](const auto& task) { Run({Snooze(task, kSecondUs)}); },
      [this](const auto& task) { Run({Release(task.task_id(), task.token())}); },
      [this](const auto& task) { Reject(task); },
      [this](const auto& task) { Cancel(task.task_id()); },
      [this](const auto&) { Pass(30 * kSecondUs); }};
  Add({Keyed(Task("v0"))});
  LeasedTaskOutcome running = TakeOne();
  for (const auto& end : endings) {
    const std::string next = running.task_id() + "'";
    Add({Keyed(Task(next))});
    end(running);
    const LeaseOutcome got = Take(9);
    ASSERT_THAT(Ids(got), ElementsAre(next));
    running = got.tasks(0);
  }
  Run({Ack(running.task_id(), running.token())});
  EXPECT_EQ(machine_->task_count(), 0U) << "a dead letter is replaced too";
  for (const RowKind kind : {RowKind::kRunning, RowKind::kHeld, RowKind::kDelivered}) EXPECT_EQ(RowsOf(kind), 0);
}

TEST_F(KeyTurns, ATaskThatWasReadyFirstWaitsForARetryThatHasBegun) {
  Add({Keyed(Task("v1"))});
  Run({Nack("v1", TakeOne().token())});
  Add({Keyed(Task("v2")), Task("other")});
  const LeasedTaskOutcome retry = TakeOne();
  EXPECT_THAT(Drain(), ElementsAre("other"));
  Run({Ack(retry.task_id(), retry.token())});
  EXPECT_THAT(Drain(), ElementsAre("v2"));
}

TEST_F(KeyTurns, AHeldTaskRunsInTheEndEvenIfNoLeaseWakesIt) {
  rules_version_ = kApplyVersionOldest;
  for (const char* task_id : {"v1", "v2"}) {
    Add({Keyed(Task(task_id))});
    Reject(TakeOne());
  }
  rules_version_ = kApplyVersion;
  RedriveAll();
  const LeasedTaskOutcome running = Take(2).tasks(0);
  Add({Keyed(DelayedTask("v3", kSecondUs))});
  Run({Extend("v1", running.token(), 60 * kSecondUs)});
  Pass(30 * kSecondUs);
  Run({Ack("v1", running.token())});
  Cancel("v2");
  Pass(30 * kSecondUs);
  EXPECT_THAT(Drain(), ElementsAre("v3"));
}

TEST_F(KeyTurns, TheTtlOfTheQueueDoesNotEndATaskThatWaitsForItsKey) {
  Add({Keyed(Task("v1"))});
  Configure([](auto* settings) { settings->set_default_ttl_us(2 * kSecondUs); });
  const LeasedTaskOutcome running = TakeOne();
  Add({Keyed(Task("v2"))});
  for (int i = 0; i < 5; ++i) {
    Pass(20 * kSecondUs);
    Run({Extend("v1", running.token(), 30 * kSecondUs)});
  }
  Run({Ack("v1", running.token())});
  EXPECT_THAT(Drain(), ElementsAre("v2"));
}

TEST_F(KeyTurns, AnOrderedGroupKeepsItsOrderWhileItsKeyRunsInAnother) {
  Add({Keyed(Of("a", "v1"))});
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  const LeasedTaskOutcome running = TakeOne();
  Add({Keyed(Of("b", "v2")), Of("b", "behind"), Of("c", "other")});
  EXPECT_THAT(Drain(), ElementsAre("other"));
  EXPECT_THAT(Drain(), IsEmpty());
  Run({Ack("v1", running.token())});
  EXPECT_THAT(Drain(), ElementsAre("v2"));
}

TEST_F(KeyTurns, ARedriveNeverRunsAnOlderPayloadLast) {
  Add({Keyed(Task("v1"))});
  Reject(TakeOne());
  Add({Keyed(DelayedTask("v2", kSecondUs))});
  RedriveAll();
  Run({Nack("v1", TakeOne().token(), 5 * kSecondUs)});
  Pass(kSecondUs);
  Reject(TakeOne());
  Add({Keyed(Task("v3"))});
  Run({Ack("v3", TakeOne().token())});
  RedriveAll();
  Pass(5 * kSecondUs);
  EXPECT_THAT(Drain(), IsEmpty());
  EXPECT_EQ(Details("v2").replaced_by(), "v3");
}

TEST_F(KeyTurns, ATaskThatExpiredWhileItWaitedCanStillBeReplaced) {
  Add({Task("first")});
  Run({Ack("first", TakeOne().token())});
  Configure([](auto* settings) { settings->set_default_ttl_us(kSecondUs); });
  Add({Keyed(Task("v1"))});
  Pass(kSecondUs);
  Tick();
  ASSERT_EQ(Counts().dead, 1U);
  Add({Task("other"), Keyed(Task("v2"))});
  EXPECT_EQ(Details("v1").replaced_by(), "v2");
  Pass(kSecondUs);
  Tick();
  RedriveAll();
  Add({Keyed(Task("v3"))});
  EXPECT_THAT(Drain(), ElementsAre("other", "v3"));
  EXPECT_EQ(Counts().dead, 0U);
}

TEST_F(KeyTurns, DeadLettersOfTheLastReleaseRunOneByOneInTheirOrder) {
  rules_version_ = kApplyVersionOldest;
  for (const char* task_id : {"v1", "v2", "v3", "v4"}) {
    Add({Keyed(Task(task_id))});
    Reject(TakeOne());
  }
  rules_version_ = kApplyVersion;
  RedriveAll();
  for (const char* task_id : {"v1", "v2", "v3", "v4"}) {
    const LeaseOutcome got = Take(2);
    ASSERT_THAT(Ids(got), ElementsAre(task_id));
    Run({Ack(task_id, got.tasks(0).token())});
  }
}

TEST_F(KeyTurns, ALeaseFromBeforeTheUpgradeHoldsTheKeyButAPurgedOneDoesNot) {
  rules_version_ = kApplyVersionOldest;
  Add({Keyed(Task("v1"))});
  TakeOne();
  rules_version_ = kApplyVersion;
  Add({Keyed(Task("v2"))});
  EXPECT_THAT(Drain(), IsEmpty());
  Purge();
  Add({Keyed(Task("v3"))});
  EXPECT_THAT(Drain(), ElementsAre("v3"));
  Sweep();
  Add({Keyed(Task("v4"))});
  EXPECT_THAT(Drain(), IsEmpty());
}

}  // namespace
}  // namespace fila::queue::testing
