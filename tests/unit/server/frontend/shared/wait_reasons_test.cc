// How holds and workers become the reasons that callers see.
#include "server/frontend/shared/workers/wait_reasons.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <vector>

namespace fila::api {
namespace {

using storage::v1::Hold;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class WaitReasons : public ::testing::Test {
 protected:
  WaitReasons() { task_.set_state(storage::v1::TASK_STATE_READY); }

  Hold* Add(Hold::Kind kind, std::initializer_list<const char*> holders = {}) {
    Hold* hold = task_.add_holds();
    hold->set_kind(kind);
    hold->set_holder_count(holders.size());
    for (const char* task_id : holders) {
      Hold::Holder* holder = hold->add_holders();
      holder->set_task_id(task_id);
      holder->set_worker_id("secret-worker");
      holder->set_state(storage::v1::TASK_STATE_LEASED);
    }
    return hold;
  }
  v1::WaitReason First() const { return WaitReasonsOf(task_, context_).at(0); }
  std::vector<v1::WaitKind> Kinds() const {
    std::vector<v1::WaitKind> kinds;
    for (const v1::WaitReason& reason : WaitReasonsOf(task_, context_)) kinds.push_back(reason.kind());
    return kinds;
  }

  storage::v1::TaskDetails task_;
  WaitContext context_{.queue = "mail", .now_us = 1000};
};

TEST_F(WaitReasons, SayNothingOfWorkersThatAreNotKnown) {
  EXPECT_THAT(Kinds(), IsEmpty());
  context_.attendance = Attendance{.workers = 0, .waiting = 0};
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_NO_WORKER));
  context_.attendance = Attendance{.workers = 3, .waiting = 0};
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_WORKERS_BUSY));
  context_.attendance = Attendance{.workers = 3, .waiting = 1};
  EXPECT_THAT(Kinds(), IsEmpty());
}

TEST_F(WaitReasons, BusyWorkersDoNotMatterToADelayedTaskAndNoneToALeasedOne) {
  context_.attendance = Attendance{.workers = 3, .waiting = 0};
  task_.set_state(storage::v1::TASK_STATE_DELAYED);
  EXPECT_THAT(Kinds(), IsEmpty());
  context_.attendance = Attendance{};
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_NO_WORKER));
  task_.set_state(storage::v1::TASK_STATE_LEASED);
  EXPECT_THAT(Kinds(), IsEmpty());
}

TEST_F(WaitReasons, LimitsComeBeforeWorkersAndThenMoreWorkersAreNotAdvised) {
  context_.attendance = Attendance{.workers = 3, .waiting = 0};
  EXPECT_THAT(First().text(), HasSubstr("More workers"));
  Add(Hold::KIND_QUEUE_LIMIT);
  Add(Hold::KIND_PRIORITY);
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_QUEUE_LIMIT, v1::WAIT_KIND_WORKERS_BUSY, v1::WAIT_KIND_PRIORITY));
  EXPECT_EQ(WaitReasonsOf(task_, context_).at(1).text(), "All 3 workers are busy.");
}

TEST_F(WaitReasons, ASilentWorkerMayHaveStopped) {
  context_.attendance = Attendance{.workers = 1, .silent_us = 13'400'000};
  EXPECT_THAT(First().text(), HasSubstr("is busy. Or it has stopped: it was last heard 13 s ago."));
}

TEST_F(WaitReasons, ASuggestedCommandNamesTheTaskOnlyIfThatIsSafeToType) {
  context_.queue = "mail";
  Add(Hold::KIND_DELAY);
  task_.set_task_id("order-17");
  EXPECT_THAT(First().text(), HasSubstr("`fila task run --queue mail order-17`"));
  context_.ids = Ids::kHidden;
  EXPECT_THAT(First().text(), HasSubstr("`fila task run --queue mail ID`"));
  context_.ids = Ids::kShown;
  for (const char* id : {"a; b", "--all"}) {
    task_.set_task_id(id);
    EXPECT_THAT(First().text(), HasSubstr("`fila task run --queue mail ID`"));
  }
}

TEST_F(WaitReasons, ARateEndsWithoutAnEntryButADelayDoesNot) {
  Add(Hold::KIND_DELAY)->set_until_us(1001);
  Add(Hold::KIND_RATE)->set_until_us(1001);
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_DELAY, v1::WAIT_KIND_RATE));
  context_.now_us = 1001;
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_DELAY));
}

TEST_F(WaitReasons, AWorkerThatIsKeptForASuspectOnlyMattersIfOneAsks) {
  Add(Hold::KIND_WORKER_TAKEN, {"killer"});
  context_.attendance = Attendance{.workers = 1, .waiting = 1};
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_SUSPECT));
  context_.attendance = Attendance{.workers = 1, .waiting = 0};
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_WORKERS_BUSY));
}

TEST_F(WaitReasons, ASentenceNamesAFewHoldersAndCountsTheRest) {
  Hold* hold = Add(Hold::KIND_QUEUE_LIMIT, {"a", "b", "c", "d"});
  hold->set_value(30);
  hold->set_holder_count(30);
  for (Hold::Holder& holder : *hold->mutable_holders()) holder.clear_worker_id();
  EXPECT_EQ(First().text(),
            "The queue has reached its limit of 30 tasks at a time (--max-leased). Task a is running; task b is "
            "running; task c is running; and 27 more.");
  EXPECT_EQ(First().blocking_size(), 4);
}

TEST_F(WaitReasons, EveryHoldHasAKindAndASentenceThatCanHideIds) {
  context_.ids = Ids::kHidden;
  for (int kind = Hold::Kind_MIN + 1; kind <= Hold::Kind_MAX; ++kind) {
    task_.clear_holds();
    Add(static_cast<Hold::Kind>(kind), {"secret-task"})->set_until_us(2000);
    EXPECT_NE(First().kind(), v1::WAIT_KIND_UNSPECIFIED) << kind;
    EXPECT_THAT(First().text(), Not(IsEmpty())) << kind;
    EXPECT_THAT(First().SerializeAsString(), Not(HasSubstr("secret"))) << kind;
  }
}

TEST_F(WaitReasons, SnoozesAndHeldGroupsComeBeforeWorkers) {
  context_.attendance = Attendance{};
  for (const auto kind : {Hold::KIND_SNOOZE, Hold::KIND_GROUP_PAUSE, Hold::KIND_GROUP_SNOOZE, Hold::KIND_GROUP_RATE}) {
    Add(kind);
  }
  EXPECT_THAT(Kinds(), ElementsAre(v1::WAIT_KIND_SNOOZE, v1::WAIT_KIND_GROUP_PAUSE, v1::WAIT_KIND_GROUP_SNOOZE,
                                   v1::WAIT_KIND_GROUP_RATE, v1::WAIT_KIND_NO_WORKER));
}

TEST_F(WaitReasons, ACommandNamesOnlyAPlainGroupThatTheCallerMaySee) {
  Add(Hold::KIND_GROUP_PAUSE);
  task_.set_task_id("a");
  task_.set_group("ana; ls");
  EXPECT_THAT(First().text(), HasSubstr("mail GROUP"));
  task_.set_group("ana");
  EXPECT_EQ(First().text(), "Its group is paused. Resume it with: fila group resume mail ana");
  context_.ids = Ids::kHidden;
  EXPECT_THAT(First().text(), HasSubstr("mail GROUP"));
}

}  // namespace
}  // namespace fila::api
