// Since when the tasks of a queue have been ready, which the age metrics show.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/queue/rows/row_kinds.h"
#include "server/queue/views/ready_times.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

// The parameter is the group of all tasks.
class TaskReadyTime : public MachineFixture, public ::testing::WithParamInterface<std::string> {
 protected:
  void Add(const std::string& task_id, int64_t delay_seconds = 0) {
    storage::v1::TaskToAdd task = DelayedTask(task_id, delay_seconds * kSecondUs);
    task.set_group(GetParam());
    Run({EnqueueTasks({task})});
  }
  void PassTo(int64_t second) {
    now_us_ = kStartUs + second * kSecondUs;
    Tick();
  }
  // The second, or -1 if no task is ready.
  int64_t ReadySince() { return (Counts().longest_ready_us.value_or(kStartUs - kSecondUs) - kStartUs) / kSecondUs; }
};

INSTANTIATE_TEST_SUITE_P(WithAndWithoutGroup, TaskReadyTime, ::testing::Values("", "g"));

TEST_P(TaskReadyTime, ADelayDoesNotCount) {
  Add("a", 100);
  EXPECT_EQ(ReadySince(), -1);
  PassTo(103);
  Restart();
  EXPECT_EQ(ReadySince(), 100);
  EXPECT_EQ(Counts().oldest_ready_enqueued_us, kStartUs);
}

TEST_P(TaskReadyTime, NeitherDoEarlierAttempts) {
  Add("a");
  PassTo(5);
  EXPECT_EQ(ReadySince(), 0);
  Run({Nack("a", TakeOne().token(), 10 * kSecondUs)});
  PassTo(20);
  EXPECT_EQ(ReadySince(), 15);
  const uint64_t token = TakeOne().token();
  PassTo(25);
  Run({Release("a", token)});
  EXPECT_EQ(ReadySince(), 25);
  TakeOne();
  PassTo(55);
  EXPECT_EQ(ReadySince(), 55) << "its lease has expired";
}

TEST_P(TaskReadyTime, NeitherDoesTheTimeAsADeadLetter) {
  Add("a");
  Command reject = Nack("a", TakeOne().token());
  reject.mutable_nack()->set_reject(true);
  Run({reject});
  PassTo(500);
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->set_max_tasks(1);
  Run({redrive});
  EXPECT_EQ(ReadySince(), 500);
}

TEST_P(TaskReadyTime, TasksThatBecameReadyLateHideNoOlderOne) {
  for (size_t number = 0; number < kLateTasksSeenMax; ++number) Add(std::to_string(number), 100);
  PassTo(1);
  Add("soon", 2);
  PassTo(7);
  Add("at once");
  PassTo(100);
  EXPECT_EQ(ReadySince(), 3);
  EXPECT_EQ(Counts().oldest_ready_enqueued_us, kStartUs);
}

TEST_P(TaskReadyTime, OlderRulesCountFromTheEnqueue) {
  const auto run = [&](const std::vector<Command>& commands) {
    machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf(commands, kApplyVersionOfReadyTimes - 1)),
                    Results::kNone);
  };
  run({EnqueueTasks({DelayedTask("a", kSecondUs)})});
  Pass(kSecondUs);
  run({});
  EXPECT_EQ(ReadySince(), 0);
}

TEST(TaskReadyTimeInABackup, MovesWithTheClock) {
  TaskRow row;
  row.enqueued_us = 100;
  row.ready_us = 300;
  std::string bytes;
  Encode(row, &bytes);
  std::string key;
  EXPECT_EQ(DecodeTask(ShiftRow(TaskKey(1, "a", &key), bytes, 1000).value).ready_us, 1300);
}

}  // namespace
}  // namespace fila::queue::testing
