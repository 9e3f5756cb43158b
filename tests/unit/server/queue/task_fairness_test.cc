// Tasks that keep coming back, exact rates and refunds, and older tasks of a key, in the task state.
#include <gmock/gmock.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/queue/rules/rotation.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/wait_causes.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class TaskFairness : public CustomerFixture {
 protected:
  static constexpr int64_t kDayUs = 86'400 * kSecondUs;

  // Takes tasks one by one. Those named "p…" are snoozed, "f…" fail, and the others are done.
  std::string Work(int deliveries) {
    std::vector<std::string> ids;
    for (; deliveries > 0; --deliveries) {
      const LeasedTaskOutcome task = TakeOne();
      const char kind = ids.emplace_back(task.task_id())[0];
      Run({kind == 'p' ? Snooze(task, 0)
                       : (kind == 'f' ? Nack(ids.back(), task.token()) : Ack(ids.back(), task.token()))});
    }
    return absl::StrJoin(ids, " ");
  }
  void SetGroupRate(const DeliveryRate& rate) {
    Configure([&](auto* settings) {
      settings->set_group_deliveries_per_1000s(rate.deliveries);
      settings->set_group_burst(rate.burst);
      settings->mutable_group_rate_detail()->set_period_us(rate.period_us);
      settings->mutable_group_rate_detail()->set_catch_up(rate.catch_up);
    });
  }
  static Command NotBegun(const LeasedTaskOutcome& task) {
    Command command = Release(task.task_id(), task.token());
    command.mutable_release()->set_by_holder(true);
    return command;
  }
  storage::v1::TaskDetails Get(const std::string& task_id) {
    return ReadTask(table_, "q", task_id).value().tasks().at(0);
  }
  uint64_t DemandIn(int64_t span_us) { return ReadDemand(table_, machine_->lease_index(), "q").At(now_us_ + span_us); }
};

TEST_F(TaskFairness, ATaskKeepsItsPlaceOnceAndThenTakesTurns) {
  for (const std::string group : {"", "g"}) {
    Add({Of(group, "p" + group), Of(group, "f" + group), Of(group, "a" + group), Of(group, "b" + group)});
    EXPECT_EQ(Work(11), group.empty() ? "p p p f p f p a f b p" : "pg pg pg fg pg fg pg ag fg bg pg");
    Restart();
    EXPECT_THAT(Drain(), ElementsAre("f" + group, "p" + group));
  }
}

TEST_F(TaskFairness, OneDequeueAlternatesAndAReturnedReserveKeepsItsOrder) {
  Add({Task("p1"), Task("p2")});
  Work(6);
  Add({Task("a"), Task("b"), Task("c")});
  const LeaseOutcome all = Take(5);
  EXPECT_THAT(Ids(all), ElementsAre("p1", "a", "p2", "b", "c"));
  for (int i = 4; i >= 0; --i) Run({NotBegun(all.tasks(i))});
  EXPECT_THAT(Drain(), ElementsAre("p1", "a", "p2", "b", "c"));
}

TEST_F(TaskFairness, ATaskThatIsNeverBegunStarvesNobodyEither) {
  Add({Task("returned"), Task("a")});
  size_t returns = 0;
  for (LeasedTaskOutcome task = TakeOne(); task.task_id() != "a" && returns < 50; task = TakeOne(), ++returns) {
    Run({NotBegun(task)});
  }
  EXPECT_EQ(returns, kReleasesInPlaceMax + 2);
}

TEST_F(TaskFairness, AnOrderedGroupWaitsUntilTheOrderIsSwitchedOff) {
  std::vector<storage::v1::TaskToAdd> tasks;
  tasks.reserve(1800);
  for (int i = 0; i < 1800; ++i) tasks.push_back(Of(std::to_string(i / 2), std::to_string(i)));
  Add({Of("g", "p"), Of("g", "a")});
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  EXPECT_EQ(Work(5), "p p p p p");
  Add(tasks);
  const LeaseOutcome firsts = Take(1000);
  for (const LeasedTaskOutcome& task : firsts.tasks()) Run({Snooze(task, kDayUs)});
  EXPECT_THAT(Drain(), IsEmpty());
  Configure([](auto* settings) { settings->set_ordered_groups(false); });
  Restart();
  Sweep();
  EXPECT_EQ(Drain().size(), 901U);
}

TEST_F(TaskFairness, APurgeTakesTheRotationsAlong) {
  Add({Task("p1"), Of("g", "p2")});
  Work(6);
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({purge, EnqueueTasks({Task("p3")})});
  EXPECT_EQ(Work(4), "p3 p3 p3 p3");
  Sweep();
  EXPECT_EQ(RowsOf(RowKind::kRotation), 1);
}

TEST_F(TaskFairness, ASnoozeClearsASuspect) {
  Add({Task("a"), Task("b")});
  Take(2);
  Pass(31 * kSecondUs);
  Run({Snooze(TakeOne(), 0)});
  Run({Snooze(TakeOne(), 0)});
  EXPECT_EQ(Drain().size(), 2U);  // a worker gets only one suspect
}

TEST_F(TaskFairness, ASuspectPassesNoOlderTaskBehindOneThatKeepsComingBack) {
  Add({Task("f"), Task("older"), Task("suspect"), Task("newer")});
  EXPECT_EQ(Work(1), "f");
  const LeaseOutcome leased = Take(3);
  Run({Nack("f", leased.tasks(0).token()), Nack("older", leased.tasks(1).token())});
  Pass(31 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("f", "older", "suspect", "newer"));
}

TEST_F(TaskFairness, ASuspectIsNotStarvedByOlderTasksThatKeepComingBack) {
  Add({Task("f"), Task("suspect")});
  EXPECT_EQ(Work(1), "f");
  Run({Nack("f", Take(2).tasks(0).token())});
  Pass(31 * kSecondUs);
  EXPECT_EQ(Work(2), "suspect f");
}

TEST_F(TaskFairness, RatesAreExactDownToOneAMonth) {
  Add({Of("g", "a"), Of("g", "b"), Task("c"), Task("d")});
  SetGroupRate({.deliveries = 1, .burst = 1, .period_us = 30 * kDayUs});
  Configure([](auto* settings) {
    settings->set_deliveries_per_1000s(2);
    settings->set_burst(2);
    settings->mutable_rate_detail()->set_period_us(1200 * kSecondUs);
  });
  const auto done = [this] {
    const LeaseOutcome outcome = Take(10);
    for (const LeasedTaskOutcome& task : outcome.tasks()) Run({Ack(task.task_id(), task.token())});
    return Ids(outcome);
  };
  EXPECT_THAT(done(), ElementsAre("c", "a"));
  Restart();
  Pass(600 * kSecondUs - 1);
  EXPECT_THAT(done(), IsEmpty());
  Pass(1);
  EXPECT_THAT(done(), ElementsAre("d"));
  Pass(30 * kDayUs - 600 * kSecondUs - 1);
  EXPECT_THAT(done(), IsEmpty());
  Pass(1);
  EXPECT_THAT(done(), ElementsAre("b"));
}

TEST_F(TaskFairness, WhatWasNotBegunIsRefundedUpToTheBurst) {
  Add({Of("g", "a"), Of("g", "b"), Of("g", "c"), Of("g", "d"), Of("g", "e")});
  LimitGroups(1000, 2);
  Configure([](auto* settings) {
    settings->set_deliveries_per_1000s(1000);
    settings->set_burst(2);
  });
  const LeaseOutcome first = Take(5);
  EXPECT_TRUE(first.tasks(0).no_reserve());
  Run({NotBegun(first.tasks(0)), NotBegun(first.tasks(0))});
  const LeaseOutcome again = Take(5);
  EXPECT_THAT(Ids(again), ElementsAre("a"));
  Command by_operator = NotBegun(again.tasks(0));
  by_operator.mutable_release()->set_begun(true);
  Run({by_operator});
  EXPECT_THAT(Drain(), IsEmpty());
  Pass(2 * kSecondUs - 1);
  Run({NotBegun(first.tasks(1))});
  EXPECT_THAT(Drain(), ElementsAre("a", "b"));
}

TEST_F(TaskFairness, AFailedTaskThatKeepsComingBackUnbegunUsesItsRateInTheEnd) {
  Add({Of("g", "failed"), Of("h", "new")});
  const LeaseOutcome first = Take(1);
  Run({Nack(first.tasks(0).task_id(), first.tasks(0).token(), 0)});
  LimitGroups(1, 1);
  std::vector<std::string> ids;
  for (int round = 0; round < 30; ++round) {
    const LeaseOutcome taken = Take(2);
    for (const LeasedTaskOutcome& task : taken.tasks()) {
      ids.push_back(task.task_id());
      Run({NotBegun(task)});
    }
  }
  EXPECT_EQ(std::ranges::count(ids, "failed"), 11) << "its burst, and ten refunds";
  EXPECT_EQ(std::ranges::count(ids, "new"), 30);
}

TEST_F(TaskFairness, TasksThatWereHeldForLongDoNotBunchWhenTheyComeBack) {
  for (const bool of_group : {true, false}) {
    for (int i = 0; i < 4; ++i) Add({Of("g", absl::StrCat(of_group, i))});
    LimitGroups(of_group ? 1000 : 0, 1);
    Configure([=](auto* settings) {
      settings->set_deliveries_per_1000s(of_group ? 0 : 1000);
      settings->set_burst(1);
    });
    std::vector<LeasedTaskOutcome> held;
    for (int i = 0; i < 3; ++i, Pass(kSecondUs)) held.push_back(TakeOne());
    EXPECT_EQ(Drain().size(), 1U);
    for (const LeasedTaskOutcome& task : held) {
      Run({NotBegun(task)});
      EXPECT_THAT(Drain(), IsEmpty());
    }
  }
}

TEST_F(TaskFairness, ARateMakesUpForALateWorkerButNotForAQuietTime) {
  std::vector<storage::v1::TaskToAdd> tasks;
  tasks.reserve(300);
  for (int i = 0; i < 300; ++i) tasks.push_back(Of("g", std::to_string(i)));
  Add(tasks);
  SetGroupRate({.deliveries = 10'000, .burst = 1, .catch_up = true});
  size_t delivered = 0;
  for (int i = 0; i < 250; ++i, Pass(40'000)) delivered += Drain().size();  // a worker that asks every 40 ms
  EXPECT_EQ(delivered, 100U);
  Pass(2 * kSecondUs);
  EXPECT_EQ(Drain().size(), 1U);
  Pass(100'000 - 1);
  EXPECT_THAT(Drain(), IsEmpty());
}

TEST_F(TaskFairness, AGroupThatWaitedForItsRateKeepsItsTurn) {
  Add({Of("slow", "s1"), Of("slow", "s2")});
  for (const std::string group : {"a", "b", "c", ""})
    Add({Of(group, group + "1"), Of(group, group + "2"), Of(group, group + "3")});
  Command limit = Resume("slow");
  limit.mutable_configure_group()->set_change_rate(true);
  limit.mutable_configure_group()->mutable_settings()->set_deliveries_per_1000s(1000);
  Run({limit});
  EXPECT_EQ(Work(7), "1 s1 a1 b1 c1 2 a2");
  Pass(kSecondUs);
  const LeaseOutcome next = Take(2);
  EXPECT_THAT(Ids(next), ElementsAre("s2", "b2"));
  EXPECT_TRUE(next.tasks(0).no_reserve());
  EXPECT_FALSE(next.tasks(1).no_reserve());
}

TEST_F(TaskFairness, DemandCountsWhatTheRatesOfManyGroupsAllowSoon) {
  for (const int groups : {200, 3000}) {
    for (int from = 0; from < groups * 3; from += 600) {
      std::vector<storage::v1::TaskToAdd> tasks;
      tasks.reserve(600);
      for (int i = from; i < from + 600; ++i)
        tasks.push_back(Of(absl::StrCat(groups, "-", i / 3), absl::StrCat(groups, "-", i)));
      Add(tasks);
    }
    LimitGroups(1, 1);
    for (LeaseOutcome some = Take(1000); !some.tasks().empty(); some = Take(1000)) {
      for (const LeasedTaskOutcome& task : some.tasks()) Run({Ack(task.task_id(), task.token())});
    }
    EXPECT_EQ(DemandIn(0), 0U);
    EXPECT_EQ(DemandIn(969 * kSecondUs), 0U);
    EXPECT_GE(DemandIn(970 * kSecondUs), static_cast<uint64_t>(groups));
  }
  Add({Of("new", "a"), Of("new", "b"), Task("c")});
  EXPECT_EQ(DemandIn(0), 2U);
}

TEST_F(TaskFairness, ANewerTaskOfAKeyEndsTheOlderOneAndFreesItsGroup) {
  Add({Keyed(Of("a", "old")), Of("a", "next")});
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  Run({Snooze(TakeOne(), kDayUs)});
  Add({Keyed(Of("b", "new"))});
  EXPECT_EQ(Get("old").state(), storage::v1::TASK_STATE_DELAYED);  // the newer one may still be cancelled
  const LeasedTaskOutcome newer = TakeOne();
  EXPECT_EQ(Get("old").state(), storage::v1::TASK_STATE_CANCELLED);
  EXPECT_EQ(Get("old").replaced_by(), "new");
  EXPECT_THAT(Drain(), ElementsAre("next"));
  Run({Ack("new", newer.token())});
  EXPECT_EQ(RowsOf(RowKind::kDelivered), 0);
}

TEST_F(TaskFairness, AnOlderTaskDoesNotBlockTheNewerOneInItsOrderedGroup) {
  Add({Keyed(Of("g", "snoozed"))});
  Configure([](auto* settings) { settings->set_ordered_groups(true); });
  Run({Snooze(TakeOne(), 2 * kSecondUs)});
  storage::v1::TaskToAdd delayed = Keyed(Of("g", "fails"));
  delayed.set_delay_us(kSecondUs);
  Add({delayed});
  EXPECT_EQ(Get("snoozed").state(), storage::v1::TASK_STATE_DELAYED);
  Pass(2 * kSecondUs);  // both are due in one entry
  const LeasedTaskOutcome fails = TakeOne();
  EXPECT_EQ(Get("snoozed").replaced_by(), "fails");
  Add({Of("g", "other"), Keyed(Of("g", "newest"))});
  EXPECT_THAT(Drain(), IsEmpty());
  Run({Nack("fails", fails.token(), kDayUs)});
  EXPECT_EQ(Work(2), "other newest");
  EXPECT_EQ(machine_->task_count(), 0U);
}

TEST_F(TaskFairness, ATaskNamesTheHigherPriorityThatUsesItsGroupsRate) {
  Add({Of("g", "p", 5), Of("g", "low")});
  LimitGroups(1000, 1);
  Work(1);
  storage::v1::TaskPage page = ReadTask(table_, "q", "low").value();
  AddHolds(table_, machine_->lease_index(), "q", 1, &page);
  const storage::v1::Hold& hold = page.tasks(0).holds().at(1);
  EXPECT_EQ(hold.kind(), storage::v1::Hold::KIND_PRIORITY);
  EXPECT_EQ(hold.holders().at(0).task_id(), "p");
}

TEST_F(TaskFairness, AnOlderTaskThatWasRunningAtTheUpgradeEndsWhenItComesBack) {
  rules_version_ = kApplyVersionOldest;
  std::vector<LeasedTaskOutcome> runs;
  for (const char* id : {"fails", "snoozes", "returns", "expires", "succeeds", "newest"}) {
    Add({Keyed(Task(id))});
    runs.push_back(TakeOne());
  }
  rules_version_ = kApplyVersion;
  Restart();
  Run({Ack("newest", runs[5].token()), Ack("succeeds", runs[4].token())});
  Run({Nack("fails", runs[0].token()), Snooze(runs[1], 0), NotBegun(runs[2])});
  Pass(31 * kSecondUs);
  EXPECT_THAT(Drain(), IsEmpty());
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(Get(runs[i].task_id()).replaced_by(), runs[i + 1].task_id());
  EXPECT_EQ(Get("succeeds").state(), storage::v1::TASK_STATE_ENDED);
  EXPECT_EQ(Get("succeeds").replaced_by(), "");
  EXPECT_EQ(machine_->task_count(), 0U);
}

TEST_F(TaskFairness, OneDequeueNeverGetsTwoTasksOfAKey) {
  Add({Keyed(Task("f"))});
  Work(1);
  Add({Task("a"), Keyed(Task("new"))});
  EXPECT_THAT(Drain(), ElementsAre("a", "new"));
}

TEST_F(TaskFairness, ASeriesKeepsItsShortestMaxDelay) {
  Add({Keyed(DelayedTask("a", kDayUs), 10 * kSecondUs)});
  Add({Keyed(DelayedTask("b", kDayUs)), Keyed(DelayedTask("c", kDayUs), 20 * kSecondUs)});
  Pass(10 * kSecondUs);
  EXPECT_THAT(Drain(), ElementsAre("c"));
  Add({Keyed(DelayedTask("d", kDayUs))});
  EXPECT_EQ(Get("d").due_us(), now_us_ + kDayUs);
}

}  // namespace
}  // namespace fila::queue::testing
