// Time limits of attempts, and the pauses between attempts.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskTimes : public MachineFixture {
 protected:
  void AddLimited(const std::string& task_id, int64_t seconds) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_time_limit_us(seconds * kSecondUs);
    RunOne(EnqueueTasks({task}));
  }
  storage::v1::TaskDetails Details(const std::string& task_id, const std::string& queue = "q") {
    return ReadTask(table_, queue, task_id).value().tasks(0);
  }
  int64_t Extended(const LeasedTaskOutcome& task) {
    return RunOne(Extend(task.task_id(), task.token(), 30 * kSecondUs)).update().updates(0).deadline_us();
  }
};

TEST_F(TaskTimes, NoExtensionPassesTheLimit) {
  AddLimited("a", 45);
  const LeasedTaskOutcome task = TakeOne();
  EXPECT_EQ(task.time_limit_us(), 45 * kSecondUs);
  EXPECT_EQ(task.deadline_us(), kStartUs + 30 * kSecondUs);
  Pass(20 * kSecondUs);
  EXPECT_EQ(Extended(task), kStartUs + 45 * kSecondUs);
  Restart();
  Pass(25 * kSecondUs);
  EXPECT_EQ(Status(Ack("a", task.token())), storage::v1::LEASE_STATUS_STALE);
  EXPECT_EQ(Details("a").attempts(0).end(), storage::v1::ATTEMPT_END_TIMED_OUT);
  EXPECT_EQ(Details("a").attempts(0).reason(), "timed out");
  Pass(kSecondUs);
  EXPECT_EQ(TakeOne().attempt(), 2U);
  Pass(30 * kSecondUs);
  Tick();
  EXPECT_EQ(Details("a").attempts(1).end(), storage::v1::ATTEMPT_END_EXPIRED) << "the limit was not reached";
}

TEST_F(TaskTimes, ThePauseAfterATimeoutDoublesUpToSevenMinutes) {
  AddLimited("a", 1);
  for (const int64_t pause_ms :
       {100, 200, 400, 800, 1600, 3200, 6400, 12'800, 25'600, 51'200, 102'400, 204'800, 409'600, 420'000, 420'000}) {
    TakeOne();
    Pass(kSecondUs);
    EXPECT_EQ(Take(1).tasks_size(), 0);
    const int64_t pause_us = Details("a").due_us() - now_us_;
    ASSERT_GE(pause_us, pause_ms * 1000);
    EXPECT_LE(pause_us, pause_ms * 1250);
    Pass(pause_us);
  }
}

TEST_F(TaskTimes, ALongerRetryDelayOfTheQueueAppliesAfterATimeout) {
  AddLimited("a", 1);
  Configure([](auto* settings) { settings->set_retry_delay_us(60 * kSecondUs); });
  TakeOne();
  Pass(kSecondUs);
  Tick();
  EXPECT_GE(Details("a").due_us() - now_us_, 60 * kSecondUs);
}

TEST_F(TaskTimes, TheQueuesLimitIsForTasksWithoutOne) {
  AddLimited("own", 20);
  RunOne(Enqueue({"running", "next", "free"}));
  const LeaseOutcome before = Take(2);
  EXPECT_EQ(before.tasks(1).time_limit_us(), 0);
  Configure([](auto* settings) { settings->set_time_limit_us(5 * kSecondUs); });
  EXPECT_EQ(Extended(before.tasks(0)), kStartUs + 20 * kSecondUs);
  EXPECT_EQ(Extended(before.tasks(1)), kStartUs + 5 * kSecondUs);
  EXPECT_EQ(TakeOne().deadline_us(), kStartUs + 5 * kSecondUs);
  Configure([](auto* settings) { settings->set_time_limit_us(0); });
  EXPECT_FALSE(Counts().settings.has_time_limit_us());
  EXPECT_EQ(TakeOne().time_limit_us(), 0);
}

TEST_F(TaskTimes, TasksThatTimeOutReturnTogetherExceptForTheirLastAttempt) {
  AddLimited("a", 1);
  AddLimited("b", 1);
  Configure([](auto* settings) { settings->set_max_attempts(3); });
  for (const int delivered : {2, 2, 1, 1}) {
    EXPECT_EQ(Take(2).tasks_size(), delivered);
    Pass(kSecondUs);
    Tick();
    Pass(kSecondUs);
  }
  Tick();
  EXPECT_EQ(Counts().dead, 2U);
  Command move;
  move.mutable_redrive()->set_queue("q");
  move.mutable_redrive()->add_task_ids("a");
  move.mutable_redrive()->mutable_to()->set_queue("other");
  RunOne(move);
  EXPECT_EQ(Details("a", "other").time_limit_us(), kSecondUs);
}

TEST_F(TaskTimes, OlderRulesKnowNoLimit) {
  storage::v1::TaskToAdd task = Task("a");
  task.set_time_limit_us(kSecondUs);
  const Entry entry = log_.Append(EntryKind::kBatch, now_us_, BatchOf({EnqueueTasks({task}), LeaseUpTo(1)}, 4));
  const LeaseOutcome leased = machine_->Apply(entry, Results::kWanted).results.at(1).lease();
  EXPECT_EQ(leased.tasks(0).deadline_us(), kStartUs + 30 * kSecondUs);
  EXPECT_EQ(Details("a").time_limit_us(), 0);
}

TEST_F(TaskTimes, ComputedPausesVaryByAQuarterAndNamedOnesAreExact) {
  std::set<int64_t> pauses;
  for (int i = 0; i < 40; ++i) {
    const std::string id = std::to_string(i);
    RunOne(Enqueue({id}));
    Configure([](auto* settings) { settings->set_retry_delay_us(100 * kSecondUs); });
    const int64_t named_us = i % 4 == 0 ? 101 * kSecondUs : 0;
    RunOne(Nack(id, TakeOne().token(), named_us));
    const int64_t pause_us = Details(id).due_us() - now_us_;
    if (named_us == 0) pauses.insert(pause_us);
    EXPECT_TRUE(named_us == 0 || pause_us == named_us) << pause_us;
  }
  EXPECT_EQ(pauses.size(), 30U);
  EXPECT_GE(*pauses.begin(), 100 * kSecondUs);
  EXPECT_LE(*pauses.rbegin(), 125 * kSecondUs);
  EXPECT_GT(*pauses.rbegin() - *pauses.begin(), 15 * kSecondUs);
}

}  // namespace
}  // namespace fila::queue::testing
