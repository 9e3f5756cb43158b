#include "server/queue/views/stall_views.h"

#include <set>
#include <string>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class StallViewsTest : public MachineFixture {
 protected:
  StallPage Leased(const std::string& from = "") { return ReadLeasedStalls(table_, machine_->lease_index(), from); }

  void Replace(const std::string& task_id, int64_t delay_us) {
    storage::v1::TaskToAdd task = DelayedTask(task_id, delay_us);
    task.set_replace_key("key");
    Run({EnqueueTasks({task})});
  }
};

TEST_F(StallViewsTest, ALeaseCountsUntilItsQueueHasATimeLimit) {
  Run({Enqueue({"a"})});
  Pass(kSecondUs);
  TakeOne();
  ASSERT_EQ(Leased().stalls.size(), 1U);
  EXPECT_EQ(Leased().stalls[0].since_us, now_us_);
  Configure([](auto* settings) { settings->set_time_limit_us(kWindowUs); });
  EXPECT_TRUE(Leased().stalls.empty());
}

TEST_F(StallViewsTest, ManyLeasesHideNoOtherQueue) {
  for (const std::string queue : {"a", "b", "c", "d", "e", "f", "g"}) {
    for (size_t i = 0; i <= kStallLeasesOfQueueMax; ++i) Run({Enqueue({std::to_string(i)}, queue)});
    Command lease = LeaseUpTo(1000);
    lease.mutable_lease()->set_queue(queue);
    Run({lease});
  }
  const StallPage first = Leased();
  const StallPage second = Leased(first.next);
  EXPECT_TRUE(first.skipped);
  EXPECT_EQ(first.stalls.size(), kStallPageTasksMax);
  EXPECT_EQ(second.next, "");
  std::set<std::string> queues;
  for (const Stall& stall : second.stalls) queues.insert(stall.queue);
  EXPECT_EQ(queues, (std::set<std::string>{"f", "g"}));
}

TEST_F(StallViewsTest, AReminderThatWasMovedOnceDoesNotCount) {
  Replace("a", 2 * kWindowUs);
  Pass(kWindowUs);
  Replace("b", 2 * kWindowUs);
  EXPECT_TRUE(ReadDelayedStalls(table_, "").stalls.empty());
}

TEST_F(StallViewsTest, EndlessReplacementsAreFoundBehindAPageOfOtherTasks) {
  for (int i = 0; i < 30; ++i) {
    Replace("r" + std::to_string(i), 2 * kSecondUs);
    Pass(kSecondUs);
  }
  for (size_t i = 0; i < kStallPageTasksMax; ++i) Run({EnqueueTasks({DelayedTask(std::to_string(i), 1000)})});
  const StallPage first = ReadDelayedStalls(table_, "");
  EXPECT_TRUE(first.stalls.empty());
  const StallPage second = ReadDelayedStalls(table_, first.next);
  ASSERT_EQ(second.stalls.size(), 1U);
  EXPECT_EQ(second.stalls[0].kind, StallKind::kDebounced);
  EXPECT_EQ(second.stalls[0].since_us, kStartUs);
}

}  // namespace
}  // namespace fila::queue::testing
