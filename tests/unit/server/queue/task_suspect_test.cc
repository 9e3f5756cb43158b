// Tasks whose lease expired are delivered apart, so that only the one that kills its worker dies.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

class TaskSuspect : public MachineFixture {
 protected:
  void Expire() {
    Pass(31 * kSecondUs);
    Tick();
  }
  void AllowAttempts(uint32_t attempts) {
    Configure([&](auto* settings) { settings->set_max_attempts(attempts); });
  }
  void Finish(const LeaseOutcome& leased) {
    for (const LeasedTaskOutcome& task : leased.tasks()) {
      EXPECT_EQ(Status(Ack(task.task_id(), task.token())), storage::v1::LEASE_STATUS_OK);
    }
  }
  void AddTo(const std::string& group, uint32_t priority, const std::string& task_id) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_group(group);
    task.set_priority(priority);
    RunOne(EnqueueTasks({task}));
  }
  ReadyCount Hint() { return machine_->TakeHints().ready.at(0); }
};

TEST_F(TaskSuspect, EachWorkerGetsOneAndOtherTasksPass) {
  RunOne(Enqueue({"a", "b", "c"}));
  Take(3);
  Expire();
  RunOne(Enqueue({"d", "e"}));
  EXPECT_EQ(Counts().ready, 5U);
  const LeaseOutcome first = Take(2);
  EXPECT_THAT(Ids(first), ElementsAre("a", "d"));
  Restart();
  EXPECT_THAT(Ids(Take(5)), ElementsAre("e"));
  const ReadyCount hint = Hint();
  EXPECT_EQ(hint.ready, 2U);
  EXPECT_EQ(hint.others, 0U);
  EXPECT_THAT(hint.limited, ElementsAre(Pair("w", Allowed::kOthers)));
  EXPECT_THAT(Ids(Take(5, "", "")), ElementsAre("b"));
  EXPECT_THAT(Ids(Take(5, "", "")), IsEmpty()) << "workers without a name count as one";
  Finish(first);
  EXPECT_THAT(Ids(Take(5)), ElementsAre("c"));
}

TEST_F(TaskSuspect, ANackClearsItButAReleaseDoesNot) {
  RunOne(Enqueue({"a", "b"}));
  Take(2);
  Expire();
  RunOne(Release("a", TakeOne().token()));
  const LeaseOutcome again = Take(2);
  ASSERT_THAT(Ids(again), ElementsAre("a"));
  RunOne(Nack("a", again.tasks(0).token()));
  EXPECT_THAT(Ids(Take(2)), ElementsAre("b", "a")) << "a has come back twice";
}

TEST_F(TaskSuspect, ANeighbourOnItsLastAttemptIsSparedOnce) {
  RunOne(Enqueue({"unlucky"}));
  AllowAttempts(2);
  RunOne(Nack("unlucky", TakeOne().token()));
  RunOne(Enqueue({"poison"}));
  Take(2);
  Expire();
  EXPECT_EQ(Counts().dead, 0U);
  EXPECT_THAT(Ids(Take(2)), ElementsAre("poison"));
  Expire();
  EXPECT_EQ(Counts().dead, 1U);
  EXPECT_EQ(TakeOne().attempt(), 3U);
  Expire();
  EXPECT_EQ(Counts().dead, 2U);
}

TEST_F(TaskSuspect, ATaskWithoutNeighboursDiesAtTheLimit) {
  RunOne(Enqueue({"a"}));
  AllowAttempts(2);
  RunOne(Nack("a", TakeOne().token()));
  TakeOne();
  Expire();
  EXPECT_EQ(Counts().dead, 1U);
}

TEST_F(TaskSuspect, OneBusyWorkerIsFreedForALastAttempt) {
  RunOne(Enqueue({"a", "b", "c", "d", "e", "f"}));
  AllowAttempts(2);
  Take(1, "", "dead");
  Pass(20 * kSecondUs);
  const LeaseOutcome of_one = Take(1, "", "one");
  Take(1, "", "two");
  Pass(11 * kSecondUs);
  EXPECT_THAT(Ids(Take(1, "", "one")), IsEmpty());
  EXPECT_THAT(Hint().limited, ElementsAre(Pair("one", Allowed::kNothing)));
  Restart();
  EXPECT_THAT(Ids(Take(1, "", "two")), ElementsAre("d"));
  Finish(of_one);
  EXPECT_THAT(Ids(Take(5, "", "one")), ElementsAre("a"));
  EXPECT_THAT(Ids(Take(5, "", "one")), IsEmpty());
  EXPECT_THAT(Ids(Take(5, "", "two")), ElementsAre("e", "f"));
}

TEST_F(TaskSuspect, PrioritiesAndOrderedGroupsHold) {
  AddTo("g", 5, "g1");
  AddTo("g", 5, "g2");
  AddTo("", 0, "low");
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  EXPECT_THAT(Ids(Take(5)), ElementsAre("g1", "low"));
  Expire();
  AddTo("", 9, "urgent");
  EXPECT_THAT(Ids(Take(1)), ElementsAre("urgent"));
  const LeaseOutcome retried = Take(5);
  EXPECT_THAT(Ids(retried), ElementsAre("g1"));
  Finish(retried);
  EXPECT_THAT(Ids(Take(5)), ElementsAre("g2", "low"));
}

TEST_F(TaskSuspect, APurgeTakesThemAlong) {
  RunOne(Enqueue({"a", "b"}));
  Take(2);
  Expire();
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  // Before the old rows are swept.
  EXPECT_THAT(Ids(Run({purge, Enqueue({"c"}), LeaseUpTo(5, "", "w", 1)}).at(2).lease()), ElementsAre("c"));
  Pass(1);
  EXPECT_THAT(Ids(Take(5)), ElementsAre("c"));
  Expire();
  EXPECT_EQ(Counts().ready, 1U);
}

TEST_F(TaskSuspect, TheQueueFlowsAfterAWorkerDiedWithThousandsOfLeases) {
  std::vector<std::string> ids;
  for (int i = 0; i < 3000; ++i) ids.push_back(std::to_string(i));
  RunOne(Enqueue(ids));
  for (int i = 0; i < 3; ++i) Take(1000);
  AllowAttempts(2);
  for (int i = 0; i < 3; ++i) Expire();
  RunOne(Enqueue({"x", "y"}));
  for (const std::vector<std::string>& next : {std::vector<std::string>{"0"}, {"x", "y"}, {"1"}, {"2"}}) {
    const LeaseOutcome leased = Take(1000);
    EXPECT_EQ(Ids(leased), next);
    Finish(leased);
  }
}

// A worker takes up to eight tasks and finishes one at a time. It dies as soon as it holds a poisonous one.
TEST_F(TaskSuspect, OnlyCulpritsDieAmongManyOfThem) {
  std::mt19937 random(7);
  for (const uint32_t attempts : {2U, 3U}) {
    for (const bool named : {true, false}) {
      const uint64_t dead_before = attempts == 2 && named ? 0 : Counts().dead;
      const std::string round = std::to_string(attempts) + (named ? "n" : "");
      for (int i = 0; i < 40; ++i)
        AddTo(i % 3 == 0 ? "g" : "", i % 2, (i % 5 == 0 ? "poison" : "") + round + std::to_string(i));
      AllowAttempts(attempts);
      std::vector<LeasedTaskOutcome> held;
      for (int life = 0, steps = 0; Counts().ready + Counts().leased > 0; ++steps) {
        ASSERT_LT(steps, 2000);
        const LeaseOutcome leased = Take(static_cast<uint32_t>(8 - held.size()), "", named ? std::to_string(life) : "");
        held.insert(held.end(), leased.tasks().begin(), leased.tasks().end());
        ASSERT_FALSE(held.empty());
        if (std::ranges::any_of(held, [](const auto& task) { return task.task_id().starts_with("poison"); })) {
          held.clear();
          ++life;
          Expire();
          continue;
        }
        const LeasedTaskOutcome& task = held.back();
        RunOne(task.attempt() == 1 && random() % 3 == 0 ? Nack(task.task_id(), task.token())
                                                        : Ack(task.task_id(), task.token()));
        held.pop_back();
      }
      EXPECT_EQ(Counts().dead - dead_before, 8U) << round;
    }
  }
}

TEST_F(TaskSuspect, OlderRulesHoldUntilABatchNamesTheNewOnesAndNeverAgain) {
  const auto run_old = [&](const Command& command) {
    const Entry entry = log_.Append(EntryKind::kBatch, now_us_, BatchOf({command}, 1));
    return machine_->Apply(entry, Results::kWanted).results.at(0);
  };
  run_old(Enqueue({"a", "b"}));
  run_old(LeaseUpTo(2));
  Pass(31 * kSecondUs);
  EXPECT_THAT(Ids(run_old(LeaseUpTo(2)).lease()), ElementsAre("a", "b"));
  Tick();
  Restart();
  Pass(31 * kSecondUs);
  EXPECT_THAT(Ids(run_old(LeaseUpTo(2)).lease()), ElementsAre("a"));
}

}  // namespace
}  // namespace fila::queue::testing
