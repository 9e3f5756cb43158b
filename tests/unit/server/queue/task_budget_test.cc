// Work that passes a bound goes on in later entries, and hides nothing that lies behind it (rule 18).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskBudgetTest : public MachineFixture {
 protected:
  static constexpr uint32_t kOlder = kApplyVersionOfBudgets - 1;

  std::vector<CommandResult> RunBy(uint32_t version, const std::vector<Command>& commands) {
    return machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf(commands, version)), Results::kWanted)
        .results;
  }
  // Their ids are the prefix and a number. A group of "*" stands for that number.
  static Command Many(int count, const std::string& prefix, const std::string& group = "") {
    std::vector<storage::v1::TaskToAdd> tasks;
    tasks.reserve(count);
    for (int i = 0; i < count; ++i) {
      tasks.emplace_back(Task(prefix + std::to_string(i))).set_group(group == "*" ? std::to_string(i) : group);
    }
    return EnqueueTasks(tasks);
  }
  static Command Purge(const std::string& queue) {
    Command command;
    command.mutable_purge_queue()->set_queue(queue);
    return command;
  }
  // As the leader does: it proposes a dequeue again while the outcome names the queue.
  LeaseOutcome TakeWhileAsked(const std::string& worker_id = "w") {
    LeaseOutcome outcome = Take(1, "", worker_id);
    for (int tries = 0; tries < 10 && outcome.tasks().empty() && !outcome.queue().empty(); ++tries) {
      Restart();
      outcome = Take(1, "", worker_id);
    }
    return outcome;
  }
  bool HasRows(uint32_t queue) {
    std::string key;
    const auto row = table_.rows().lower_bound(SequenceKey(RowKind::kLine, queue, 0, &key));
    return row != table_.rows().end() && row->first.starts_with(NumberKey(RowKind::kLine, queue, &key));
  }
  void Order(bool ordered) {
    Configure([&](auto* settings) { settings->set_ordered_groups(ordered); });
  }
  // Groups 0 to 2,499 each have a lease and a ready task. Behind them is "free".
  LeaseOutcome BlockManyGroups() {
    Run({Many(2500, "first", "*")});
    LeaseOutcome leased = Take(1000);
    Run({LeaseUpTo(1000), LeaseUpTo(500)});
    Run({Many(2500, "second", "*"), Many(1, "free", "free")});
    Order(true);
    return leased;
  }
};

TEST_F(TaskBudgetTest, HeavyCommandsArePutOffButSmallOnesAndEnqueuesRun) {
  Run({Many(15'000, "t"), Enqueue({"small"}, "other")});
  const LeaseOutcome leased = Take(1000);
  Command ack;
  for (const LeasedTaskOutcome& task : leased.tasks()) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
  std::vector<Command> commands(14, LeaseUpTo(1000));
  commands.insert(commands.end(), {ack, LeaseUpTo(1000, "", "w", kSecondUs, "other"), Many(1000, "new")});
  const std::vector<CommandResult> results = Run(commands);
  const auto done = std::count_if(results.begin(), results.begin() + 14,
                                  [](const CommandResult& result) { return !result.lease().put_off(); });
  EXPECT_THAT(done, ::testing::AllOf(::testing::Gt(5), ::testing::Lt(14)));
  EXPECT_TRUE(results[14].put_off());
  EXPECT_THAT(Ids(results[15].lease()), ::testing::ElementsAre("small"));
  EXPECT_EQ(Counts().leased, 1000U + 1000 * done);
  EXPECT_EQ(Counts().added, 16'000U);
  EXPECT_EQ(Status(ack), storage::v1::LEASE_STATUS_OK);
}

TEST_F(TaskBudgetTest, TheFirstCommandRunsWhateverTheEnqueuesHaveUsed) {
  const std::vector<CommandResult> results = Run({Many(25'000, "t"), LeaseUpTo(1000), LeaseUpTo(1)});
  EXPECT_EQ(results[1].lease().tasks_size(), 1000);
  EXPECT_TRUE(results[2].lease().put_off());
}

TEST_F(TaskBudgetTest, OlderRulesHaveNoBudgetUntilABatchHasNamedTheNewOnes) {
  RunBy(kOlder, {Many(24'000, "t")});
  const std::vector<Command> crowd(12, LeaseUpTo(1000));
  EXPECT_EQ(RunBy(kOlder, crowd).back().lease().tasks_size(), 1000);
  Tick();
  Restart();
  EXPECT_TRUE(RunBy(1, crowd).back().lease().put_off());
}

TEST_F(TaskBudgetTest, ASmallQueueIsSweptBeforeALargeOneThatWasPurgedEarlier) {
  RunBy(kOlder, {Many(3000, "t"), Enqueue({"a"}, "small")});
  RunBy(kOlder, {Purge("q")});  // the new rules take this sweep over
  Run({Purge("small")});
  for (int step = 0; step < 2; ++step) {
    Pass(10'000);
    Restart();
    Tick();
  }
  EXPECT_FALSE(HasRows(Counts("small").number));
  EXPECT_TRUE(HasRows(Counts().number));
  for (int step = 0; step < 12; ++step) {
    Pass(10'000);
    Tick();
  }
  EXPECT_FALSE(HasRows(Counts().number));
  EXPECT_GT(machine_->TakeHints().next_due_us, now_us_ + kSecondUs);
}

TEST_F(TaskBudgetTest, OneStepSweepsManyEmptyQueues) {
  std::vector<Command> commands;
  for (int i = 0; i < 300; ++i)
    commands.insert(commands.end(), {Enqueue({}, std::to_string(i)), Purge(std::to_string(i))});
  Run(commands);
  Run({Enqueue({"a"}), Purge("q")});
  for (int step = 0; step < 5; ++step) {
    Pass(10'000);
    Tick();
  }
  EXPECT_FALSE(HasRows(Counts().number));
}

TEST_F(TaskBudgetTest, GroupsThatAreBusyWhenTheQueueBecomesOrderedAreReadOnce) {
  const LeaseOutcome leased = BlockManyGroups();
  EXPECT_THAT(Ids(TakeWhileAsked()), ::testing::ElementsAre("free0"));
  EXPECT_THAT(Ids(TakeWhileAsked()), ::testing::IsEmpty());
  EXPECT_THAT(Ids(Take(1)), ::testing::IsEmpty());
  EXPECT_LT(machine_->work().rows, 10U);
  Run({Ack(leased.tasks(7).task_id(), leased.tasks(7).token())});
  EXPECT_THAT(Ids(Take(9)), ::testing::ElementsAre("second7"));
}

TEST_F(TaskBudgetTest, TheyGoOnWhenItIsNoLongerOrdered) {
  BlockManyGroups();
  EXPECT_THAT(Ids(TakeWhileAsked()), ::testing::ElementsAre("free0"));
  EXPECT_THAT(Ids(TakeWhileAsked()), ::testing::IsEmpty());
  Order(false);
  EXPECT_THAT(Ids(TakeWhileAsked()), ::testing::ElementsAre("second0"));
}

TEST_F(TaskBudgetTest, ASuspectBehindThousandsOfBlockedOnesGetsItsTurn) {
  Run({Many(2500, "blocked", "busy"), Many(2, "behind", "other")});
  Run(std::vector<Command>(3, LeaseUpTo(1000)));
  Pass(31 * kSecondUs);
  for (int i = 0; i < 3; ++i) Tick();
  Configure([](auto* settings) { settings->set_max_leased_per_group(1); });
  EXPECT_EQ(TakeOne("w1").task_id(), "blocked0");
  const LeaseOutcome behind = TakeWhileAsked("w2");
  ASSERT_THAT(Ids(behind), ::testing::ElementsAre("behind0"));
  EXPECT_EQ(TakeWhileAsked("w3").queue(), "") << "all are blocked, so the leader must stop trying";
  Run({Ack("behind0", behind.tasks(0).token())});
  EXPECT_THAT(Ids(TakeWhileAsked("w3")), ::testing::ElementsAre("behind1"));
}

TEST_F(TaskBudgetTest, ATickLeavesFurtherSchedulesDue) {
  Command tick;
  for (int i = 0; i < 10; ++i) {
    Command create;
    create.mutable_change_schedule()->set_name(std::to_string(i));
    create.mutable_change_schedule()->set_next_us(kSecondUs);
    *create.mutable_change_schedule()->mutable_create()->mutable_enqueue() =
        EnqueueTasks({Task("", std::string(64 << 10, 'x'))}).enqueue();
    storage::v1::Tick* one = tick.mutable_tick()->add_ticks();
    one->set_schedule(std::to_string(i));
    one->set_number(RunOne(create).schedule().number());
    one->set_seen_us(kSecondUs);
    one->set_next_us(100 * kSecondUs);
    for (int missed = 1; missed <= 20; ++missed) {
      storage::v1::TickTask* task = one->add_tasks();
      task->set_task_id(std::to_string(100 * i + missed));
      task->set_time_us(missed * kSecondUs);
    }
  }
  for (const int due : {7, 4, 1, 0}) {
    Run({tick});
    EXPECT_EQ(ReadDueSchedules(table_, kSecondUs, 10).schedules_size(), due);
    EXPECT_EQ(Counts().ready, 20U * (10 - due));
  }
}

}  // namespace
}  // namespace fila::queue::testing
