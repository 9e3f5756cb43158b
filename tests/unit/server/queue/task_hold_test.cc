// What a waiting task says that it waits for, and how many tasks a queue has for workers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/queue/views/blockers.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/wait_causes.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using storage::v1::Hold;
using storage::v1::TaskDetails;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr int64_t kLongUs = 3600 * kSecondUs;

// Such as "GROUP_LIMIT 2 a@w b": the kind, its value, and the holders with their workers.
std::vector<std::string> HoldsAsText(const TaskDetails& task) {
  std::vector<std::string> holds;
  for (const Hold& hold : task.holds()) {
    std::string text = Hold::Kind_Name(hold.kind()).substr(std::string("KIND_").size());
    if (hold.value() != 0) absl::StrAppend(&text, " ", hold.value());
    for (const Hold::Holder& holder : hold.holders()) {
      absl::StrAppend(&text, " ", holder.task_id(), holder.worker_id().empty() ? "" : "@", holder.worker_id());
      if (holder.state() == storage::v1::TASK_STATE_DELAYED) text += "(retry)";
    }
    holds.push_back(text);
  }
  return holds;
}

class TaskHold : public MachineFixture {
 protected:
  void Add(const std::string& task_id, const std::string& group = "", uint32_t priority = 0, int64_t delay_us = 0) {
    storage::v1::TaskToAdd task = DelayedTask(task_id, delay_us);
    task.set_group(group);
    task.set_priority(priority);
    RunOne(EnqueueTasks({task}));
  }
  // Task i is in group i % groups; in none if that is 0.
  void AddMany(const std::string& prefix, int count, int groups, int64_t delay_us = 0, const std::string& queue = "q") {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = 0; i < count; ++i) {
      tasks.push_back(DelayedTask(absl::StrCat(prefix, i), delay_us));
      if (groups > 0) tasks.back().set_group(absl::StrCat("g", i % groups));
    }
    RunOne(EnqueueTasks(tasks, queue));
  }
  void Order(bool ordered) {
    Configure([&](auto* settings) { settings->set_ordered_groups(ordered); });
  }
  void LimitGroups(uint32_t limit) {
    Configure([&](auto* settings) { settings->set_max_leased_per_group(limit); });
  }
  void LimitQueue(uint32_t limit) {
    Configure([&](auto* settings) { settings->set_max_leased(limit); });
  }
  void Pause() {
    Configure([](auto* settings) { settings->set_deliveries_paused(true); });
  }
  void AllowOnePerSecond() {
    Configure([](auto* settings) {
      settings->set_deliveries_per_1000s(1000);
      settings->set_burst(1);
    });
  }
  void FailNext(int64_t delay_us) {
    const LeasedTaskOutcome task = TakeOne();
    RunOne(Nack(task.task_id(), task.token(), delay_us));
  }
  void ExpireLeases() {
    Pass(31 * kSecondUs);
    Tick();
  }

  TaskDetails Details(const std::string& task_id) {
    storage::v1::TaskPage page = ReadTask(table_, "q", task_id).value();
    AddHolds(table_, machine_->lease_index(), "q", kHoldersNamedMax, &page);
    return page.tasks().at(0);
  }
  std::vector<std::string> Holds(const std::string& task_id) { return HoldsAsText(Details(task_id)); }
  TaskDetails Oldest() { return ReadOldestWaiting(table_, machine_->lease_index(), "q"); }
  uint64_t Wanted() { return ReadDemand(table_, machine_->lease_index(), "q").At(now_us_); }
};

TEST_F(TaskHold, NothingHoldsATaskThatOnlyWaitsForItsTurn) {
  RunOne(Enqueue({"a", "b", "c"}));
  Add("d", "g");
  EXPECT_THAT(Holds("c"), IsEmpty());
  EXPECT_THAT(Holds("d"), IsEmpty());
  TakeOne();
  Pause();
  EXPECT_THAT(Holds("a"), IsEmpty()) << "it is leased";
  EXPECT_THAT(Holds("b"), ElementsAre("PAUSE"));
}

TEST_F(TaskHold, ADelayedTaskAlsoShowsPausesAndLimits) {
  Add("failed");
  FailNext(kSecondUs);
  Add("running", "g");
  TakeOne();
  Add("later", "g", 0, kLongUs);
  LimitQueue(1);
  LimitGroups(1);
  Pause();
  EXPECT_THAT(Holds("later"), ElementsAre("PAUSE", "DELAY", "GROUP_LIMIT 1 running@w", "QUEUE_LIMIT 1 running@w"));
  EXPECT_EQ(Details("later").holds(1).until_us(), now_us_ + kLongUs);
  EXPECT_THAT(Holds("failed"), ElementsAre("PAUSE", "RETRY", "QUEUE_LIMIT 1 running@w"));
}

TEST_F(TaskHold, TheRateSaysWhenItAllowsTheNextDelivery) {
  RunOne(Enqueue({"a", "b"}));
  Add("later", "", 0, kLongUs);
  AllowOnePerSecond();
  EXPECT_THAT(Holds("b"), IsEmpty());
  TakeOne();
  ASSERT_THAT(Holds("b"), ElementsAre("RATE 1000"));
  EXPECT_EQ(Details("b").holds(0).until_us(), now_us_ + kSecondUs);
  EXPECT_THAT(Holds("later"), ElementsAre("DELAY")) << "the rate has recovered by then";
}

TEST_F(TaskHold, ALimitNamesItsHoldersAlsoAfterARestart) {
  AddMany("other", 50, 0, 0, "elsewhere");
  RunOne(LeaseUpTo(50, "", "x", kLongUs, "elsewhere"));
  RunOne(Enqueue({"a", "b", "c", "d"}));
  LimitQueue(2);
  const LeasedTaskOutcome first = TakeOne("w1");
  TakeOne("w2");
  RunOne(Ack("a", first.token()));
  EXPECT_THAT(Holds("d"), IsEmpty());
  TakeOne("w3");
  EXPECT_THAT(Holds("d"), ElementsAre("QUEUE_LIMIT 2 b@w2 c@w3"));
  EXPECT_THAT(machine_->lease_index().Leases(Counts().number), SizeIs(2));
  Restart();
  EXPECT_THAT(Holds("d"), ElementsAre("QUEUE_LIMIT 2 b@w2 c@w3"));
}

TEST_F(TaskHold, OnlySomeOfManyHoldersAreNamed) {
  AddMany("t", 31, 0);
  LimitQueue(30);
  Take(30);
  const Hold hold = Details("t30").holds().at(0);
  EXPECT_EQ(hold.holders_size(), kHoldersNamedMax);
  EXPECT_EQ(hold.holder_count(), 30U);
}

TEST_F(TaskHold, PurgedLeasesHoldNoPlace) {
  AddMany("old", 20, 0);
  Take(20);
  LimitQueue(1);
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  Run({purge, Enqueue({"a", "b"}), LeaseUpTo(1)});
  EXPECT_THAT(Holds("b"), ElementsAre("QUEUE_LIMIT 1 a@w"));
}

TEST_F(TaskHold, AGroupsLimitCountsAllPrioritiesAndReadySuspects) {
  Add("suspect", "g");
  TakeOne();
  ExpireLeases();
  Add("urgent", "g", 5);
  Add("last", "g");
  Add("stranger", "h");
  LimitGroups(2);
  ASSERT_EQ(TakeOne().task_id(), "urgent");
  EXPECT_THAT(Holds("last"), ElementsAre("GROUP_LIMIT 2 urgent@w suspect"));
  EXPECT_THAT(Holds("suspect"), IsEmpty());
  EXPECT_THAT(Holds("stranger"), IsEmpty());
  LimitGroups(1);
  EXPECT_THAT(Holds("suspect"), ElementsAre("GROUP_LIMIT 1 urgent@w"));
}

TEST_F(TaskHold, AnOrderedGroupNamesTheTaskThatMustEndFirst) {
  Add("a", "g");
  Add("b", "g");
  Order(true);
  EXPECT_THAT(Holds("a"), IsEmpty());
  EXPECT_THAT(Holds("b"), ElementsAre("GROUP_ORDER a"));
  const LeasedTaskOutcome task = TakeOne();
  EXPECT_THAT(Holds("b"), ElementsAre("GROUP_ORDER a@w"));
  RunOne(Nack("a", task.token(), kSecondUs));
  EXPECT_THAT(Holds("b"), ElementsAre("GROUP_ORDER a(retry)"));
  EXPECT_THAT(Holds("a"), ElementsAre("RETRY"));
  Pass(kSecondUs);
  TakeOne();
  ExpireLeases();
  ASSERT_THAT(Holds("b"), ElementsAre("GROUP_ORDER a"));
  EXPECT_TRUE(Details("b").holds(0).holders(0).suspect());
  EXPECT_THAT(Holds("a"), IsEmpty());
}

TEST_F(TaskHold, AnOrderedGroupSpansPriorities) {
  Add("low", "g");
  Add("middle", "g", 3);
  Add("high", "g", 7);
  Order(true);
  EXPECT_THAT(Holds("low"), ElementsAre("GROUP_ORDER high", "PRIORITY 7 high"));
  TakeOne();
  EXPECT_THAT(Holds("low"), ElementsAre("GROUP_ORDER high@w"));
  Add("highest", "g", 9);
  EXPECT_THAT(Holds("highest"), ElementsAre("GROUP_ORDER high@w"));
}

TEST_F(TaskHold, ARetryIsFoundBehindManyThatAreDueEarlier) {
  AddMany("other", kWaitersSeenMax, 0, kLongUs, "elsewhere");
  Add("a", "g");
  Add("b", "g");
  Order(true);
  FailNext(2 * kLongUs);
  EXPECT_THAT(Holds("b"), ElementsAre("GROUP_ORDER a(retry)"));
}

TEST_F(TaskHold, ARetryIsFoundAfterAnOlderTaskHasJoinedItsGroup) {
  Add("older", "g", 0, kSecondUs);
  Add("a", "g");
  Order(true);
  FailNext(kLongUs);
  ExpireLeases();
  EXPECT_THAT(Holds("older"), ElementsAre("GROUP_ORDER a(retry)"));
}

TEST_F(TaskHold, AGroupThatWasStoppedWhileOrderedSaysSo) {
  rules_version_ = kApplyVersionOfFreedLanes - 1;
  Add("a", "g");
  Add("b", "g");
  Order(true);
  TakeOne();
  Order(false);
  EXPECT_THAT(Holds("b"), ElementsAre("FORMER_ORDER a@w"));
  EXPECT_EQ(Wanted(), 1U);
  EXPECT_THAT(Ids(Take(1)), IsEmpty());
}

TEST_F(TaskHold, OnlyAHigherPriorityThatCanDeliverComesFirst) {
  Add("plain");
  Add("a", "g", 5);
  Add("b", "g", 5);
  LimitGroups(1);
  EXPECT_THAT(Holds("plain"), ElementsAre("PRIORITY 5 a"));
  EXPECT_THAT(Holds("b"), IsEmpty());
  TakeOne();
  EXPECT_THAT(Holds("plain"), IsEmpty());
}

TEST_F(TaskHold, ASuspectNamesTheWorkersThatHaveOne) {
  RunOne(Enqueue({"a", "b"}));
  Take(2);
  ExpireLeases();
  Add("innocent");
  EXPECT_THAT(Holds("b"), IsEmpty());
  TakeOne();
  EXPECT_THAT(Holds("b"), ElementsAre("ONE_SUSPECT_EACH a@w"));
  EXPECT_THAT(Holds("innocent"), IsEmpty());
}

TEST_F(TaskHold, TooManySuspectsAreLeased) {
  AddMany("t", kTrialsMax + 1, 0);
  Take(kTrialsMax + 1);
  ExpireLeases();
  for (size_t i = 0; i < kTrialsMax; ++i) TakeOne(absl::StrCat("w", i));
  const TaskDetails last = Details(absl::StrCat("t", kTrialsMax));
  ASSERT_THAT(last.holds(), SizeIs(1));
  EXPECT_EQ(last.holds(0).kind(), Hold::KIND_SUSPECTS_MAX);
  EXPECT_EQ(last.holds(0).holder_count(), kTrialsMax);
  EXPECT_EQ(Wanted(), kTrialsMax);
}

TEST_F(TaskHold, ALastAttemptWaitsForAWholeWorkerAndKeepsOthersFromIt) {
  Add("killer");
  Configure([](auto* settings) { settings->set_max_attempts(2); });
  TakeOne();
  RunOne(Enqueue({"long", "next"}));
  const LeaseOutcome running = RunOne(LeaseUpTo(1, "", "w", kLongUs)).lease();
  ExpireLeases();
  EXPECT_THAT(Holds("killer"), ElementsAre("LAST_ATTEMPT"));
  ASSERT_THAT(Ids(Take(1)), IsEmpty());
  EXPECT_THAT(Holds("next"), ElementsAre("WORKER_FREED @w"));
  RunOne(Ack("long", running.tasks(0).token()));
  EXPECT_THAT(Holds("killer"), IsEmpty());
  ASSERT_EQ(TakeOne().task_id(), "killer");
  EXPECT_THAT(Holds("next"), ElementsAre("WORKER_TAKEN killer@w"));
}

TEST_F(TaskHold, AListEndsEarlyWhenItsHoldsTakeTooMuchWork) {
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = 0; i < 500; ++i) {
      tasks.push_back(Task(absl::StrCat(priority, "-", i)));
      tasks.back().set_group(absl::StrCat(i));
      tasks.back().set_priority(priority);
    }
    RunOne(EnqueueTasks(tasks));
  }
  Order(true);
  storage::v1::TaskQuery query;
  query.set_queue("q");
  query.set_max_tasks(500);
  storage::v1::TaskPage page = ReadTasks(table_, query).value();
  const storage::v1::TaskPage whole = page;
  AddHolds(table_, machine_->lease_index(), "q", kHoldersListedMax, &page);
  ASSERT_LT(page.tasks_size(), whole.tasks_size());
  EXPECT_EQ(page.next(), whole.tasks(page.tasks_size()).place());
  for (const TaskDetails& task : page.tasks()) EXPECT_EQ(task.holds().at(0).holders(0).task_id(), "9-" + task.group());
}

TEST_F(TaskHold, AQueueSpeaksOfItsOldestReadyTaskOrElseOfItsOldestDelayedOne) {
  Add("running");
  TakeOne();
  EXPECT_EQ(Oldest().state(), storage::v1::TASK_STATE_UNSPECIFIED);
  Add("late", "", 0, kLongUs);
  Add("soon", "", 0, kSecondUs);
  EXPECT_EQ(Oldest().task_id(), "late");
  EXPECT_THAT(HoldsAsText(Oldest()), ElementsAre("DELAY"));
  Add("plain");
  Add("urgent", "", 1);
  EXPECT_EQ(Oldest().task_id(), "plain");
  EXPECT_THAT(HoldsAsText(Oldest()), ElementsAre("PRIORITY 1 urgent"));
}

TEST_F(TaskHold, AQueueWhoseDelayedTaskIsHardToFindStillShowsItsOwnHolds) {
  AddMany("running", kWaitersSeenMax + 1, 0);
  Take(kWaitersSeenMax);
  TakeOne();
  Add("late", "", 0, 2 * kLongUs);
  Pause();
  EXPECT_EQ(Oldest().task_id(), "late");
  AddMany("other", kWaitersSeenMax, 0, kLongUs, "elsewhere");
  EXPECT_EQ(Oldest().task_id(), "");
  EXPECT_THAT(HoldsAsText(Oldest()), ElementsAre("PAUSE", "DELAY"));
}

using TaskDemand = TaskHold;

TEST_F(TaskDemand, CountsLeasedTasksAndThoseThatNoPauseOrLimitHoldsBack) {
  AddMany("t", 10, 0);
  Add("later", "", 0, kLongUs);
  Take(3);
  EXPECT_EQ(Wanted(), 10U);
  LimitQueue(5);
  EXPECT_EQ(Wanted(), 5U);
  LimitQueue(1);
  EXPECT_EQ(Wanted(), 3U);
  LimitQueue(0);
  Pause();
  EXPECT_EQ(Wanted(), 3U);
}

TEST_F(TaskDemand, ARateCountsWithItsCreditAndTheNextThirtySeconds) {
  AddMany("t", 100, 0);
  AllowOnePerSecond();
  EXPECT_EQ(Wanted(), 31U);
  const LeasedTaskOutcome task = TakeOne();
  RunOne(Ack(task.task_id(), task.token()));
  EXPECT_EQ(Wanted(), 30U);
  Pass(kSecondUs);
  EXPECT_EQ(Wanted(), 31U) << "without another entry";
}

TEST_F(TaskDemand, AnOrderedGroupNeedsOneWorker) {
  AddMany("t", 1000, 1);
  Add("urgent", "g0", 9);
  Order(true);
  EXPECT_EQ(Wanted(), 1U);
  const LeasedTaskOutcome task = TakeOne();
  EXPECT_EQ(Wanted(), 1U);
  RunOne(Nack(task.task_id(), task.token(), kLongUs));
  EXPECT_EQ(Wanted(), 0U);
  RunOne(Enqueue({"a", "b"}));
  EXPECT_EQ(Wanted(), 2U) << "tasks without a group are exempt";
}

TEST_F(TaskDemand, FollowsTheLimitOfGroupsBeforeAnyDequeueHasSeenIt) {
  AddMany("t", 300, 3);
  LimitGroups(2);
  EXPECT_EQ(Wanted(), 6U);
  Take(100);
  Take(100);  // parks the lanes
  EXPECT_EQ(Wanted(), 6U);
  LimitGroups(5);
  EXPECT_EQ(Wanted(), 15U);
}

TEST_F(TaskDemand, CountsAStoppedGroupThatGoesOnWithItsSuspect) {
  AddMany("t", 3, 1);
  Order(true);
  TakeOne();
  ExpireLeases();
  Order(false);
  EXPECT_EQ(Wanted(), 3U);
  TakeOne();
  EXPECT_THAT(Ids(Take(5)), SizeIs(2));
}

TEST_F(TaskDemand, CountsAStoppedGroupThatGoesOnWithAnotherPriority) {
  AddMany("t", 3, 1);
  Order(true);
  TakeOne();
  Order(false);
  Add("urgent", "g0", 5);
  EXPECT_EQ(Wanted(), 4U);
  TakeOne();
  EXPECT_THAT(Ids(Take(5)), SizeIs(2));
}

TEST_F(TaskDemand, IsTooHighRatherThanTooLowWithVeryManyGroups) {
  constexpr int kGroups = kTurnsVisitedMax + 100;
  AddMany("t", 2 * kGroups, kGroups);
  Order(true);
  EXPECT_EQ(Wanted(), kTurnsVisitedMax + 200);
}

}  // namespace
}  // namespace fila::queue::testing
