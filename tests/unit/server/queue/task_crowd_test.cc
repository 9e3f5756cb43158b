// Age and demand of a queue in which one group is held back, among more than a view looks at.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "server/queue/rows/meter.h"
#include "server/queue/views/demand.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

class TaskCrowd : public CustomerFixture {
 protected:
  static constexpr uint64_t kCrowd = 1100;

  // One task in each group.
  void AddCrowd(const std::string& prefix, int64_t delay_us = 0) {
    Pass(kSecondUs);
    std::vector<storage::v1::TaskToAdd> tasks;
    for (uint64_t i = 0; i < kCrowd; ++i) {
      tasks.push_back(Of(std::to_string(i), prefix + std::to_string(i)));
      tasks.back().set_delay_us(delay_us);
    }
    Add(tasks);
  }
  uint64_t DemandNow() { return ReadDemand(table_, machine_->lease_index(), "q").At(now_us_); }
};

TEST_F(TaskCrowd, APausedGroupHasAnAgeButNoDemand) {
  Run({EnqueueTasks({Of("z", "a"), Of("z", "b")}), Pause("z")});
  AddCrowd("new");
  EXPECT_EQ(Counts().longest_ready_us, kStartUs);
  EXPECT_EQ(DemandNow(), kCrowd);
}

TEST_F(TaskCrowd, SoHasOneBehindManyDelayedTasks) {
  AddCrowd("delayed", kWindowUs);
  const int64_t since_us = now_us_;
  Run({EnqueueTasks({Of("z", "a")}), Pause("z")});
  AddCrowd("new");
  EXPECT_EQ(Counts().longest_ready_us, since_us);
}

TEST_F(TaskCrowd, DelayedTasksNeitherHideTheOldestGroupNorAreAllRead) {
  std::vector<storage::v1::TaskToAdd> tasks;
  tasks.reserve(kCrowd);
  for (uint64_t i = 0; i < kCrowd; ++i) tasks.push_back(DelayedTask(std::to_string(i), kWindowUs));
  Add(tasks);
  Add({Of("z", "a"), Of("z", "b")});
  Pass(kSecondUs);
  for (int i = 0; i < 200; ++i) Add({Of(std::to_string(i), "new" + std::to_string(i))});
  EXPECT_EQ(TakeOne().task_id(), "a");
  const Meter meter(table_);
  EXPECT_EQ(ReadQueue(meter, "q").value_or(QueueCounts()).longest_ready_us, kStartUs);
  EXPECT_LT(meter.work().rows, 3 * 200U);
}

TEST_F(TaskCrowd, AnOrderedGroupThatWaitsForARetryHasAnAge) {
  Add({Of("z", "a"), Of("z", "b")});
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  Run({Nack("a", TakeOne().token(), kWindowUs)});
  AddCrowd("new");
  EXPECT_EQ(Counts().longest_ready_us, kStartUs);
}

TEST_F(TaskCrowd, SoHasABacklogThatHasJustHadItsTurn) {
  for (int i = 0; i < 100; ++i) Add({DelayedTask(std::to_string(i), kWindowUs)});
  Add({Of("z", "a"), Of("z", "b")});
  AddCrowd("new");
  EXPECT_EQ(TakeOne().task_id(), "a");
  EXPECT_EQ(Counts().longest_ready_us, kStartUs);
}

TEST_F(TaskCrowd, APausedGroupWithASuspectIsNoDemandInAQueueThatWasOrdered) {
  Add({Of("z", "a"), Of("z", "b"), Of("z", "c")});
  for (const bool ordered : {true, false}) Configure([&](auto* settings) { settings->set_ordered_groups(ordered); });
  TakeOne();
  Pass(kWindowUs);
  Run({Pause("z")});
  EXPECT_EQ(Counts().ready, 3U);
  EXPECT_EQ(DemandNow(), 0U);
}

}  // namespace
}  // namespace fila::queue::testing
