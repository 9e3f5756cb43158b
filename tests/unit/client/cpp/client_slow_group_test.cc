#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "client/cpp/work/slow_group.h"

namespace fila::client {
namespace {

class SlowGroupTest : public ::testing::Test {
 protected:
  v1::LeasedTask Begin(const std::string& group) {
    v1::LeasedTask task;
    task.set_task_id(std::to_string(++tasks_));
    task.set_group(group);
    rule_.Began(task, now_);
    return task;
  }

  v1::LeasedTask End(const v1::LeasedTask& task, int milliseconds, bool plain_ack = true) {
    rule_.Ended(task, std::chrono::milliseconds(milliseconds), now_, plain_ack);
    return task;
  }

  v1::LeasedTask End(const std::string& group, int milliseconds, bool plain_ack = true) {
    return End(Begin(group), milliseconds, plain_ack);
  }

  void Pass(int milliseconds) { now_ += std::chrono::milliseconds(milliseconds); }

  void MakeSlow(const std::string& group) {
    End(group, 1000);
    End(group, 1000);
  }

  bool WaitsFor(const std::string& group, int milliseconds = 99, bool plain_ack = true) {
    const v1::LeasedTask task = End(group, milliseconds, plain_ack);
    const bool waits = rule_.Admit(1, now_) == 0;
    EXPECT_EQ(rule_.Answered(task), waits);
    rule_.Withdraw();
    return waits;
  }

  SlowGroup rule_{8};
  SlowGroup::Clock::time_point now_{std::chrono::hours(1)};
  int tasks_ = 0;
};

TEST_F(SlowGroupTest, TakesTwoSlowTasksOfOneGroupInARow) {
  for (const char* group : {"", "a", "b", "a"}) {
    End(group, 100);
    EXPECT_FALSE(WaitsFor("quick")) << group;
  }
  End("a", 100, /*plain_ack=*/false);
  EXPECT_TRUE(WaitsFor("quick"));
  End("b", 100);
  EXPECT_TRUE(WaitsFor("b"));
  End("b", 100);
  EXPECT_FALSE(WaitsFor("b"));
  EXPECT_TRUE(WaitsFor("a"));
}

TEST_F(SlowGroupTest, LastsASecondHoweverLongItsTasksTook) {
  for (const int milliseconds : {100, 3'600'000}) {
    End("a", milliseconds);
    End("a", milliseconds);
    Pass(999);
    EXPECT_TRUE(WaitsFor("quick")) << milliseconds;
    Pass(1);
    EXPECT_FALSE(WaitsFor("quick")) << milliseconds;
  }
}

TEST_F(SlowGroupTest, StaysWhileAnyOfItsTasksRuns) {
  Begin("other");
  for (const char* group : {"a", ""}) {
    const v1::LeasedTask earlier = Begin(group);
    MakeSlow(group);
    Pass(60'000);
    EXPECT_TRUE(WaitsFor("quick")) << group;
    End(earlier, 60'000);
    Pass(999);
    const v1::LeasedTask later = Begin(group);
    Pass(50);
    EXPECT_TRUE(WaitsFor("quick")) << group;
    End(later, 50, /*plain_ack=*/false);
    Pass(999);
    EXPECT_TRUE(WaitsFor("quick")) << group;
    Pass(1);
    EXPECT_FALSE(WaitsFor("quick")) << group;
  }
}

TEST_F(SlowGroupTest, OnceGoneItTakesTwoSlowTasksAgain) {
  MakeSlow("a");
  Pass(1000);
  const v1::LeasedTask first = Begin("a");
  EXPECT_FALSE(WaitsFor("quick"));
  End(first, 100);
  EXPECT_FALSE(WaitsFor("quick"));
  End("a", 100);
  EXPECT_TRUE(WaitsFor("quick"));
}

TEST_F(SlowGroupTest, AnotherGroupKeepsItsFirstSlowTaskAndGetsItsOwnTime) {
  MakeSlow("a");
  End("b", 100);
  Pass(1000);
  Begin("a");
  End("b", 100);
  Pass(999);
  EXPECT_TRUE(WaitsFor("quick"));
  Pass(1);
  EXPECT_FALSE(WaitsFor("quick"));
}

TEST_F(SlowGroupTest, AwaitsOnlyPlainAcksOfQuickTasksOfOtherGroups) {
  MakeSlow("a");
  EXPECT_TRUE(WaitsFor(""));
  EXPECT_FALSE(WaitsFor("a"));
  EXPECT_FALSE(WaitsFor("b", 1, /*plain_ack=*/false));
  EXPECT_FALSE(WaitsFor("b", 100));
}

TEST_F(SlowGroupTest, TasksThatEndDuringTheWaitAreForTheNextDequeue) {
  const v1::LeasedTask first = End("quick", 1);
  MakeSlow("");
  const v1::LeasedTask second = End("quick", 1);
  EXPECT_EQ(rule_.Admit(2, now_), 0U);
  const v1::LeasedTask third = End("quick", 1);
  EXPECT_FALSE(rule_.Answered(End("quick", 1)));
  EXPECT_FALSE(rule_.Answered(second));
  EXPECT_EQ(rule_.Admit(4, now_), 0U);
  EXPECT_TRUE(rule_.Answered(first));
  EXPECT_EQ(rule_.Admit(4, now_), 2U);
  EXPECT_EQ(rule_.Admit(2, now_), 0U);
  EXPECT_TRUE(rule_.Answered(third));
}

TEST_F(SlowGroupTest, AWaitEndsAtItsDeadline) {
  MakeSlow("a");
  End("quick", 1);
  EXPECT_EQ(rule_.Admit(1, now_), 0U);
  EXPECT_EQ(rule_.deadline(), now_ + std::chrono::milliseconds(100));
  EXPECT_EQ(rule_.Admit(3, rule_.deadline()), 1U);
  EXPECT_EQ(rule_.deadline(), SlowGroup::Clock::time_point::max());
}

}  // namespace
}  // namespace fila::client
