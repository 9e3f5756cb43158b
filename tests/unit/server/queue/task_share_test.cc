// Groups share the workers: a free slot goes to the group that holds the fewest tasks for its weight.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/group_views.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue {
namespace {

using namespace testing;  // NOLINT: the builders

class TaskShare : public CustomerFixture {
 protected:
  // Creates the queue under older rules, which some tests keep.
  void SetUp() override {
    machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf({Enqueue({})}, kApplyVersionKept)), Results::kNone);
  }

  // Groups have one letter, and "-" stands for none.
  void Fill(const std::string& groups, int tasks, uint32_t priority = 0) {
    for (const char group : groups) {
      std::vector<storage::v1::TaskToAdd> added;
      for (int i = 0; i < tasks; ++i) {
        added.push_back(Of(group == '-' ? "" : std::string(1, group), group + std::to_string(++added_), priority));
      }
      Add(added);
    }
  }
  Command Weigh(const std::string& group, uint32_t weight) {
    Command command = Resume(group);
    command.mutable_configure_group()->set_change_weight(true);
    command.mutable_configure_group()->mutable_settings()->set_weight(weight);
    return command;
  }
  // Leases tasks, and returns their groups.
  std::string Hold(uint32_t tasks) {
    std::string groups;
    const LeaseOutcome outcome = Take(tasks);
    for (const LeasedTaskOutcome& task : outcome.tasks()) {
      groups += task.task_id().front();
      held_.push_back(task);
    }
    return groups;
  }
  void End(char group) {
    const auto task = std::ranges::find_if(held_, [&](const auto& one) { return one.task_id().front() == group; });
    ASSERT_NE(task, held_.end());
    Run({Ack(task->task_id(), task->token())});
    held_.erase(task);
  }
  // One slot, whose tasks end at once.
  std::string Cycle(int tasks) {
    std::string groups;
    for (int i = 0; i < tasks; ++i) {
      const LeasedTaskOutcome task = TakeOne();
      groups += task.task_id().front();
      Run({Ack(task.task_id(), task.token())});
    }
    return groups;
  }
  storage::v1::GroupCounts Group(const std::string& name) {
    return ReadGroups(table_, machine_->lease_index(), "q", name)->groups().at(0);
  }
  std::string Failures(const std::string& name) {
    const storage::v1::GroupCounts group = Group(name);
    return group.has_dead() ? absl::StrCat(group.retrying(), " retrying, ", group.dead(), " dead") : "unknown";
  }
  void Reject(const LeasedTaskOutcome& task) {
    Command command = Nack(task.task_id(), task.token());
    command.mutable_nack()->set_reject(true);
    Run({command});
  }

  std::vector<LeasedTaskOutcome> held_;
  int added_ = 0;
};

TEST_F(TaskShare, AGroupThatIsAloneGetsEverySlotAndANewOneThenCatchesUp) {
  Fill("a", 20);
  EXPECT_EQ(Hold(4), "aaaa");
  Fill("b", 20);
  EXPECT_EQ(Hold(8), "bbbbabab");
}

TEST_F(TaskShare, EqualsTakeTurns) {
  Fill("abc-", 3);
  EXPECT_EQ(Cycle(8), "-abc-abc");
}

TEST_F(TaskShare, ASlotThatASlowGroupFreesStaysWithTheQuickOne) {
  Fill("a", 20);
  Hold(8);
  Fill("b", 200);
  End('a');
  EXPECT_EQ(Cycle(200), std::string(200, 'b'));
}

TEST_F(TaskShare, AGroupThatHoldsALongTaskGetsFewerTurns) {
  Fill("a", 20);
  Hold(1);
  Fill("b", 200);
  EXPECT_EQ(std::ranges::count(Cycle(180), 'a'), 10);
}

TEST_F(TaskShare, TwoLongTasksDoNotStopAGroupBesideManyOthers) {
  Fill("a", 20);
  Hold(2);
  Fill("bcdefghijk", 100);
  EXPECT_EQ(std::ranges::count(Cycle(800), 'a'), 3);
}

TEST_F(TaskShare, AWeightKeepsTurnsForAGroupWithSeveralLongTasks) {
  Fill("a", 20);
  Run({Weigh("a", 4)});
  Hold(4);
  Fill("bcdefghijk", 100);
  EXPECT_GE(std::ranges::count(Cycle(800), 'a'), 4);
}

TEST_F(TaskShare, SlowAndQuickTasksEachKeepHalfOfTheSlots) {
  Fill("ab", 1000);
  Hold(8);
  End('b');
  EXPECT_EQ(Cycle(900), std::string(900, 'b'));
}

TEST_F(TaskShare, AMuchHeavierGroupDoesNotHideOneWithASingleLongTask) {
  Fill("c", 20);
  Hold(6);
  Fill("a", 20);
  Hold(1);
  Fill("b", 200);
  const std::string groups = Cycle(170);
  EXPECT_EQ(std::ranges::count(groups, 'a'), 10);
  EXPECT_EQ(std::ranges::count(groups, 'c'), 0);
}

TEST_F(TaskShare, TasksWithoutAGroupCountAsOneGroup) {
  Fill("-", 2, 5);
  Fill("-", 20);
  EXPECT_EQ(Hold(4), "----");
  Fill("b", 20);
  EXPECT_EQ(Hold(6), "bbbb-b");
  Fill("-b", 1, 7);
  End('b');
  EXPECT_EQ(Hold(2), "b-");
}

TEST_F(TaskShare, WhatAGroupHoldsAtOtherPrioritiesCounts) {
  Fill("ab", 20);
  Fill("a", 3, 5);
  EXPECT_EQ(Hold(5), "aaabb");
  EXPECT_EQ(Hold(2), "ba");
  for (int i = 0; i < 4; ++i) End('a');
  EXPECT_EQ(Hold(3), "aaa");
}

TEST_F(TaskShare, AHigherPriorityComesFirstWhateverItsGroupHolds) {
  Fill("a", 5, 1);
  Fill("b", 5);
  EXPECT_EQ(Hold(6), "aaaaab");
}

TEST_F(TaskShare, WeightsDivideTheSlotsAndTheTurns) {
  Fill("ab", 100);
  Run({Weigh("a", 3)});
  EXPECT_EQ(Cycle(8), "aaabaaab");
  EXPECT_EQ(std::ranges::count(Hold(40), 'a'), 30);
  Run({Weigh("a", 1)});
  EXPECT_EQ(Hold(3), "bbb");
}

TEST_F(TaskShare, TheLargestWeightLeavesASlotToAnotherGroup) {
  Fill("a", 20);
  Run({Weigh("a", 100)});
  Hold(7);
  Fill("b", 100);
  EXPECT_EQ(Cycle(100), std::string(100, 'b'));
}

TEST_F(TaskShare, LimitsAndRatesStillHold) {
  Configure([](auto* settings) { settings->set_max_leased_per_group(3); });
  Fill("a", 10);
  Hold(2);
  Fill("bc", 10);
  Run({Pause("c")});
  EXPECT_EQ(Hold(10), "bbab");
  EXPECT_EQ(Hold(10), "");
  End('a');
  EXPECT_EQ(ReadDemand(table_, machine_->lease_index(), "q").At(now_us_), 6U);
  EXPECT_EQ(Hold(10), "a");
}

TEST_F(TaskShare, DemandSeesTheLanesOfGroupsThatHoldTasks) {
  Configure([](auto* settings) { settings->set_max_leased_per_group(3); });
  Fill("ab", 10);
  Hold(2);
  EXPECT_EQ(ReadDemand(table_, machine_->lease_index(), "q").At(now_us_), 6U);
  EXPECT_EQ(machine_->TakeHints().ready.at(0).ready, 4U);
}

TEST_F(TaskShare, ABacklogOfTheLastReleaseDrainsByShares) {
  rules_version_ = kApplyVersionOfShares - 1;
  Fill("a", 20);
  Hold(4);
  Fill("b", 20);
  EXPECT_EQ(Hold(2), "ab");
  rules_version_ = kApplyVersion;
  Restart();
  EXPECT_EQ(Hold(1), "b");
  Restart();
  EXPECT_EQ(Hold(5), "bbbab");
}

TEST_F(TaskShare, ANewGroupPassesThousandsThatHoldTasksWithLittleWork) {
  for (int part = 0; part < 6; ++part) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = 0; i < 1000; ++i)
      tasks.push_back(Of(absl::StrCat("g", part % 3, "-", i), absl::StrCat("g", ++added_)));
    Add(tasks);
  }
  for (int part = 0; part < 3; ++part) Take(1000);
  Fill("b", 2);
  Restart();
  EXPECT_EQ(Hold(1), "b");
  EXPECT_LT(machine_->work().rows, 30U);
}

TEST_F(TaskShare, APurgeLeavesNoActiveLane) {
  Fill("a", 5);
  Fill("a", 5, 1);
  Hold(7);
  const uint32_t lanes = DecodeLane(table_.rows().lower_bound("G")->second).lanes;
  ASSERT_EQ(machine_->lease_index().active().Of(lanes, 0).size(), 1U);
  Purge();
  Restart();
  Sweep();
  EXPECT_TRUE(machine_->lease_index().active().Of(lanes, 0).empty());
  EXPECT_EQ(RowsOf(RowKind::kTurn) + RowsOf(RowKind::kLane), 0);
}

// The other machine restarts before each entry, and gets each dequeue as single ones.
TEST_F(TaskShare, ABatchGetsWhatSingleDequeuesWouldAndARestartChangesNothing) {
  MapTable other_table;
  Log other_log;
  std::mt19937 random(7);
  const auto both = [&](const Command& command) {
    TaskMachine(&other_table).Apply(other_log.Batch(now_us_, {command}), Results::kNone);
    return RunOne(command);
  };
  for (int step = 0; step < 1500; ++step) {
    const std::string group = std::string(random() % 6 == 0 ? 0 : 1, static_cast<char>('a' + random() % 5));
    if (const auto kind = random() % 20; kind < 5) {
      std::vector<storage::v1::TaskToAdd> tasks;
      const auto priority = static_cast<uint32_t>(random() % 5 / 4);
      for (auto i = random() % 6; i > 0; --i) tasks.push_back(Of(group, std::to_string(++added_), priority));
      both(EnqueueTasks(tasks));
    } else if (kind == 5 && !group.empty()) {
      both(Weigh(group, 1 + static_cast<uint32_t>(random() % 3)));
    } else if (kind < 9) {
      const auto wanted = 1 + static_cast<uint32_t>(random() % 6);
      const std::vector<Command> singles(wanted, LeaseUpTo(1));
      const EntryResult results = TaskMachine(&other_table).Apply(other_log.Batch(now_us_, singles), Results::kWanted);
      std::vector<std::string> expected;
      for (const CommandResult& one : results.results)
        std::ranges::copy(Ids(one.lease()), std::back_inserter(expected));
      const LeaseOutcome batch = Take(wanted);
      ASSERT_EQ(Ids(batch), expected) << "step " << step;
      held_.insert(held_.end(), batch.tasks().begin(), batch.tasks().end());
    } else if (!held_.empty()) {
      const auto task = held_.begin() + static_cast<int>(random() % held_.size());
      both(Ack(task->task_id(), task->token()));
      held_.erase(task);
    }
  }
  EXPECT_GT(added_, 500);
}

TEST_F(TaskShare, AGroupCountsItsRetriesAndDeadLettersOverAllPriorities) {
  Fill("a", 2);
  Fill("a", 2, 3);
  Fill("b", 1);
  Hold(5);
  std::erase_if(held_, [](const auto& task) { return task.group() == "b"; });
  Reject(held_[0]);
  Reject(held_[2]);
  Run({Nack(held_[1].task_id(), held_[1].token())});
  EXPECT_EQ(Failures("a"), "1 retrying, 2 dead");
  EXPECT_EQ(Failures("b"), "0 retrying, 0 dead");
  Cycle(1);
  Cancel(held_[0].task_id());
  EXPECT_EQ(Failures("a"), "0 retrying, 1 dead");
  Command redrive;
  redrive.mutable_redrive()->set_queue("q");
  redrive.mutable_redrive()->set_max_tasks(9);
  Run({redrive});
  EXPECT_EQ(Failures("a"), "0 retrying, 0 dead");
}

TEST_F(TaskShare, AnUpgradeCountsOlderFailuresOnceAndInSteps) {
  for (const uint32_t version : {kApplyVersionOfRetryIndex - 1, kApplyVersionOfGroupFailures - 1}) {
    rules_version_ = version;
    Fill("a", 600);
    const LeaseOutcome tasks = Take(600);
    for (int i = 0; i < 600; ++i) {
      Command nack = Nack(tasks.tasks(i).task_id(), tasks.tasks(i).token(), 3600 * kSecondUs);
      nack.mutable_nack()->set_reject(i % 3 == 0);
      Run({nack});
    }
  }
  EXPECT_EQ(Failures("a"), "unknown");
  rules_version_ = kApplyVersion;
  Cancel("a1200");  // before the review reaches it
  int steps = 0;
  for (; Failures("a") == "unknown" && steps < 100; ++steps) {
    Pass(10'000);
    Tick();
    Restart();
  }
  EXPECT_GT(steps, 3);
  Cancel("a1");
  EXPECT_EQ(Failures("a"), "799 retrying, 399 dead");
}

}  // namespace
}  // namespace fila::queue
