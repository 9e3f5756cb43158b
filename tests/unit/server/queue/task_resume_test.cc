// A task that was interrupted after a new checkpoint goes on: it is no suspect, keeps its place, and passes the rates.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/queue/rules/resuming.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/wait_causes.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;
using namespace testing;  // NOLINT: the builders

class TaskResume : public CustomerFixture {
 protected:
  // Creates the queue under older rules, which some tests keep.
  void SetUp() override {
    machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, BatchOf({Enqueue({})}, kApplyVersionKept)), Results::kNone);
  }

  void Save(const LeasedTaskOutcome& task, const std::string& checkpoint = "") {
    Command command = Extend(task.task_id(), task.token(), 30 * kSecondUs);
    command.mutable_extend()->mutable_leases(0)->set_checkpoint(checkpoint.empty() ? std::to_string(++saves_)
                                                                                   : checkpoint);
    Run({command});
  }
  // The tasks work for two seconds, and their worker stops.
  void Deploy(const LeaseOutcome& running) {
    Pass(2 * kSecondUs);
    for (const LeasedTaskOutcome& task : running.tasks()) {
      Save(task);
      Run({Snooze(task, 0)});
    }
  }
  void Crash(const LeaseOutcome& running) {
    for (const LeasedTaskOutcome& task : running.tasks()) Save(task);
    Pass(30 * kSecondUs);
    Tick();
  }
  void AllowTwoStarts() {
    Configure([](auto* settings) {
      settings->set_deliveries_per_1000s(1);
      settings->set_burst(2);
    });
  }
  uint64_t Hinted() {
    const Hints hints = machine_->TakeHints();
    return hints.ready.empty() ? 0 : hints.ready.back().ready;
  }

  int saves_ = 0;
};

TEST_F(TaskResume, HalfDoneTasksGoOnAfterEveryDeploy) {
  Run({Enqueue({"a", "b", "c", "d"})});
  for (int deploys = 0; deploys < 20; ++deploys) {
    const LeaseOutcome running = Take(2);
    ASSERT_THAT(Ids(running), ElementsAre("a", "b")) << deploys;
    if (deploys % kQuickReturnsMax == kQuickReturnsMax - 1) {
      for (const LeasedTaskOutcome& task : running.tasks()) Run({Extend(task.task_id(), task.token(), 90 * kSecondUs)});
      Pass(60 * kSecondUs);
    }
    Deploy(running);
  }
  EXPECT_THAT(Drain(), ElementsAre("a", "b", "c", "d"));
  EXPECT_EQ(RowsOf(RowKind::kResuming), 0);
}

TEST_F(TaskResume, TheyComeBeforeTheOtherGroupsThatHoldNoMore) {
  Add({Of("a", "a1"), Of("a", "a2"), Of("b", "b1"), Of("c", "c1"), Of("d", "d1")});
  Deploy(Take(2));
  Restart();
  EXPECT_THAT(Ids(Take(2)), ElementsAre("a1", "b1"));
}

TEST_F(TaskResume, TheyGetNoMoreThanTheirGroupsShare) {
  Add({Of("a", "a1"), Of("a", "a2"), Of("a", "a3")});
  const LeaseOutcome running = Take(3);
  Add({Of("b", "b1"), Of("b", "b2")});
  Deploy(running);
  EXPECT_THAT(Drain(), ElementsAre("a1", "b1", "a2", "b2", "a3"));
}

TEST_F(TaskResume, AllGoOnTogetherAfterCrashes) {
  Configure([](auto* settings) { settings->set_max_attempts(20); });
  Run({Enqueue({"a", "b", "c", "new"})});
  for (int crashes = 0; crashes <= 10; ++crashes) {
    const LeaseOutcome running = Take(3);
    ASSERT_THAT(Ids(running), ElementsAre("a", "b", "c")) << crashes;
    Crash(running);
  }
  EXPECT_THAT(Drain(), UnorderedElementsAre("a", "new"));  // half of their attempts are gone
}

TEST_F(TaskResume, ASuspectThatSavesANewCheckpointMakesWayForTheNext) {
  Run({Enqueue({"a", "b"})});
  Crash(Take(2));
  Take(2);
  Crash({});  // before they have saved again
  const LeaseOutcome first = Take(2);
  ASSERT_THAT(Ids(first), ElementsAre("a"));
  Save(first.tasks(0), first.tasks(0).checkpoint());
  EXPECT_THAT(Drain(), IsEmpty());
  Save(first.tasks(0));
  Restart();
  EXPECT_THAT(Drain(), ElementsAre("b"));
}

TEST_F(TaskResume, APoisonTaskThatAlwaysSavesDiesAlone) {
  uint64_t poisons = 0;
  for (const uint32_t attempts : {2U, 3U, 4U, 20U}) {
    Configure([=](auto* settings) { settings->set_max_attempts(attempts); });
    const std::string poison = "poison" + std::to_string(attempts);
    const std::string other = "other" + std::to_string(attempts);
    Run({Enqueue({poison, other})});
    for (int round = 0; round < 100 && Counts().ready > 0; ++round) {
      const LeaseOutcome running = Take(2);
      if (Ids(running) != std::vector{other}) {
        Crash(running);
        continue;
      }
      Save(running.tasks(0));
      const LeaseOutcome more = Take(2);
      if (more.tasks().empty()) {
        Run({Ack(other, running.tasks(0).token())});
      } else {
        Crash(more);
      }
    }
    EXPECT_EQ(Details(poison).state(), storage::v1::TASK_STATE_DEAD) << attempts;
    EXPECT_EQ(Counts().dead, ++poisons) << attempts;
    EXPECT_EQ(Counts().ready + Counts().leased, 0U) << attempts;
  }
}

TEST_F(TaskResume, ALoopThatSavesAndSnoozesStarvesNobody) {
  Run({Enqueue({"loop", "other"})});
  int runs = 0;
  for (LeasedTaskOutcome task = TakeOne(); task.task_id() == "loop" && runs < 100; task = TakeOne(), ++runs) {
    Pass(20 * kSecondUs);
    Save(task);
    Run({Snooze(task, 0)});
  }
  EXPECT_EQ(runs, kQuickReturnsMax + 2);  // its last run is the rotation's first turn
}

TEST_F(TaskResume, TheQueuesRateCountsOnlyNewStarts) {
  AllowTwoStarts();
  Add({Of("a", "a1"), Task("plain"), Of("b", "b1", 0)});
  const LeaseOutcome running = Take(3);
  ASSERT_THAT(Ids(running), ElementsAre("plain", "a1"));
  Add({Of("c", "urgent", 9)});
  Deploy(running);
  EXPECT_EQ(Hinted(), 2U);
  EXPECT_EQ(ReadDemand(table_, machine_->lease_index(), "q").At(now_us_), 2U);
  storage::v1::TaskPage page = ReadTask(table_, "q", "a1").value();
  AddHolds(table_, machine_->lease_index(), "q", 3, &page, PlantedBug::kNone);
  EXPECT_THAT(page.tasks(0).holds(), IsEmpty());
  const LeaseOutcome resumed = Take(9);
  EXPECT_THAT(Ids(resumed), UnorderedElementsAre("plain", "a1"));
  EXPECT_EQ(Hinted(), 0U);
  Run({Release("a1", resumed.tasks(1).token())});  // prefetched: it has no delivery to give back
  EXPECT_THAT(Drain(), ElementsAre("a1"));
}

TEST_F(TaskResume, SoDoesAGroupsRate) {
  LimitGroups(1, 1);
  Add({Of("a", "a1"), Of("a", "a2"), Of("b", "b1"), Of("b", "b2")});
  Deploy(Take(1));
  EXPECT_EQ(ReadDemand(table_, machine_->lease_index(), "q").At(now_us_), 2U);
  const LeaseOutcome running = Take(9);
  EXPECT_THAT(Ids(running), ElementsAre("a1", "b1"));
  Crash(running);
  EXPECT_EQ(Hinted(), 2U);
  EXPECT_THAT(Drain(), ElementsAre("a1", "b1"));
}

TEST_F(TaskResume, WithoutANewCheckpointOrWithADelayItIsANewStart) {
  AllowTwoStarts();
  Run({Enqueue({"same", "delayed"})});
  const LeaseOutcome running = Take(2);
  Deploy(running);
  const LeaseOutcome resumed = Take(2);
  Pass(2 * kSecondUs);
  Save(resumed.tasks(0), resumed.tasks(0).checkpoint());
  Save(resumed.tasks(1));
  Run({Snooze(resumed.tasks(0), 0), Snooze(resumed.tasks(1), 1)});
  Pass(1);
  EXPECT_THAT(Drain(), IsEmpty());
}

TEST_F(TaskResume, PausesHoldItBackAndTheLeaderWaitsForTheRate) {
  AllowTwoStarts();
  Add({Of("a", "a1"), Of("b", "b1"), Of("c", "c1")});
  Deploy(Take(2));
  Run({Pause("a")});
  Configure([](auto* settings) { settings->set_deliveries_paused(true); });
  EXPECT_THAT(Drain(), IsEmpty());
  Configure([](auto* settings) { settings->set_deliveries_paused(false); });
  EXPECT_THAT(Drain(), ElementsAre("b1"));
  machine_->TakeHints();
  EXPECT_THAT(Drain(), IsEmpty());
  const ReadyCount hint = machine_->TakeHints().ready.at(0);
  EXPECT_EQ(hint.ready, 0U);
  EXPECT_GT(hint.next_us, now_us_);
  Run({Resume("a")});
  EXPECT_THAT(Drain(), ElementsAre("a1"));
}

TEST_F(TaskResume, PrioritiesAndConcurrencyLimitsHold) {
  Add({Of("a", "a1"), Of("a", "a2"), Of("a", "a3"), Of("b", "b1")});
  Deploy(Take(4));
  Add({Of("a", "urgent", 1)});
  Configure([](auto* settings) { settings->set_max_leased_per_group(2); });
  Configure([](auto* settings) { settings->set_max_leased(2); });
  EXPECT_THAT(Drain(), ElementsAre("urgent", "b1"));
  Configure([](auto* settings) { settings->set_max_leased(0); });
  EXPECT_THAT(Drain(), ElementsAre("a1"));
}

TEST_F(TaskResume, AnOrderedGroupKeepsItsOrder) {
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  storage::v1::TaskToAdd older = Of("a", "older");
  older.set_delay_us(kSecondUs);
  Add({older, Of("a", "long"), Of("a", "newer")});
  Deploy(Take(9));
  for (const char* expected : {"older", "long", "newer"}) {
    const LeaseOutcome running = Take(9);
    ASSERT_THAT(Ids(running), ElementsAre(expected));
    Run({Ack(expected, running.tasks(0).token())});
  }
}

TEST_F(TaskResume, ACancelOrAPurgeLeavesNothingInTheIndex) {
  Add({Of("a", "a1"), Task("plain"), Task("cancelled")});
  Deploy(Take(3));
  Cancel("cancelled");
  EXPECT_EQ(RowsOf(RowKind::kResuming), 2);
  Purge();
  Run({Enqueue({"new"})});
  EXPECT_THAT(Drain(), ElementsAre("new"));
  Sweep();
  EXPECT_EQ(RowsOf(RowKind::kResuming), 0);
}

TEST_F(TaskResume, TheLastReleasesRulesKnowNothingOfIt) {
  rules_version_ = kApplyVersionOfResuming - 1;
  Run({Enqueue({"a", "b"})});
  Crash(Take(2));
  EXPECT_THAT(Drain(), ElementsAre("a"));
}

}  // namespace
}  // namespace fila::queue
