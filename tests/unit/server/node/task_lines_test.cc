// Which events about single tasks are published, and how the others are counted.
#include "server/node/events/task_lines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace fila::node {
namespace {

class TaskLinesTest : public ::testing::Test {
 protected:
  // Returns how many of the events pass.
  int Happen(int events, const std::string& queue, absl::Duration apart = {}, const char* name = "task_dead") {
    int passed = 0;
    for (int i = 0; i < events; ++i) {
      passed += lines_.Passes(absl::StrCat(name, " queue=", queue, " task_id=", i), now_) ? 1 : 0;
      Wait(apart);
    }
    return passed;
  }
  void Wait(absl::Duration time) {
    for (const std::string& count : lines_.TakeCounts(now_ += time)) counts_.push_back(count);
  }
  int Counted() const {
    int sum = 0;
    for (const std::string& count : counts_) sum += std::stoi(count.substr(count.rfind('=') + 1));
    return sum;
  }

  TaskLines lines_;
  absl::Time now_;
  std::vector<std::string> counts_;
};

TEST_F(TaskLinesTest, ATrickleKeepsEveryLine) {
  EXPECT_EQ(Happen(10'000, "mail", absl::Milliseconds(200)), 10'000);
  EXPECT_TRUE(counts_.empty());
}

TEST_F(TaskLinesTest, ABacklogIsCountedAfterItsFirstTasks) {
  EXPECT_EQ(Happen(50'000, "push"), 100);
  EXPECT_EQ(Happen(300, "push", {}, "task_requeued"), 100);
  Wait(absl::Seconds(1));
  EXPECT_THAT(counts_,
              ::testing::ElementsAre("tasks_requeued queue=push count=200", "tasks_dead queue=push count=49900"));
  EXPECT_EQ(Happen(1, "push"), 1) << "the flood is over";
}

TEST_F(TaskLinesTest, AFloodHidesNeitherOtherQueuesNorOtherEvents) {
  Happen(50'000, "push");
  EXPECT_EQ(Happen(3, "mail"), 3);
  EXPECT_EQ(Happen(1'000, "push", {}, "task_step"), 1'000);
}

TEST_F(TaskLinesTest, TasksThatFailOneByOneMakeALineEveryTenSeconds) {
  const int passed = Happen(30'000, "push", absl::Milliseconds(20));
  EXPECT_LT(passed, 120);
  EXPECT_THAT(counts_.size(), ::testing::AllOf(::testing::Ge(55U), ::testing::Le(60U)));
  Wait(absl::InfiniteDuration());
  EXPECT_EQ(passed + Counted(), 30'000);
}

TEST_F(TaskLinesTest, ManyQueuesShareALimitAndTheLargestCountsAreNamed) {
  int passed = Happen(1'000, "z");
  for (int i = 0; i < 20'000; ++i) passed += Happen(2, absl::StrCat("q", i));
  Wait(absl::Seconds(1));
  EXPECT_EQ(passed, 500);
  ASSERT_EQ(counts_.size(), 11U);
  EXPECT_EQ(counts_.front(), "tasks_dead queue=z count=900");
  EXPECT_THAT(counts_.back(), ::testing::StartsWith("tasks_dead queue=* "));
  EXPECT_EQ(passed + Counted(), 41'000);
}

}  // namespace
}  // namespace fila::node
