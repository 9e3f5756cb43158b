// What the task state reports about leases, for the nodes that keep them, and what a delivery says about redrives.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class NewsOfLeases : public CustomerFixture {
 protected:
  void Begin(int64_t time_limit_us = 0) {
    storage::v1::TaskToAdd task = Task(absl::StrCat("t", ++changes_));
    task.set_time_limit_us(time_limit_us);
    Add({task});
    task_ = TakeOne();
    EXPECT_THAT(News(), IsEmpty());
  }
  // Since the last call. All must be about task_.
  std::vector<LeaseNews::Kind> News() {
    std::vector<LeaseNews::Kind> kinds;
    for (const LeaseNews& news : machine_->TakeHints().lease_news) {
      kinds.push_back(news.kind);
      EXPECT_EQ(news.token, task_.token());
      EXPECT_EQ(news.kind == LeaseNews::kSettledLate, news.task == HashOfTask("q", task_.task_id()));
    }
    return kinds;
  }
  Command Returned() const {
    Command command = Release(task_.task_id(), task_.token());
    command.mutable_release()->set_by_holder(true);
    return command;
  }
  Command Completed() const {
    Command command;
    *command.mutable_complete()->mutable_ack() = Ack(task_.task_id(), task_.token()).ack();
    *command.mutable_complete()->add_follow_ups() = Enqueue({"after-" + task_.task_id()}, "next").enqueue();
    return command;
  }
  std::vector<Command> Settlements() const {
    return {Ack(task_.task_id(), task_.token()), Nack(task_.task_id(), task_.token()), Snooze(task_, kSecondUs),
            Returned(), Completed()};
  }

  LeasedTaskOutcome task_;
};

TEST_F(NewsOfLeases, EveryWayToSettleATaskIsReportedAlsoAfterItsLease) {
  for (size_t way = 0; way < Settlements().size(); ++way) {
    Begin();
    Run({Settlements()[way]});
    EXPECT_THAT(News(), ElementsAre(LeaseNews::kSettled)) << way;
    Purge();
    Begin();
    Cancel(task_.task_id());
    Run({Settlements()[way]});
    EXPECT_THAT(News(), ElementsAre(LeaseNews::kCancelled, LeaseNews::kSettledLate)) << way;
    Pass(2 * kWindowUs);
    Sweep();
    Run({Settlements()[way]});
    EXPECT_THAT(News(), ElementsAre(LeaseNews::kSettledLate)) << way << ", when the task is forgotten";
  }
}

TEST_F(NewsOfLeases, ARefusedCompletionSettlesNothing) {
  Begin();
  Run({EnqueueTasks({Task("after-" + task_.task_id(), "another payload")}, "next")});
  EXPECT_TRUE(RunOne(Completed()).complete().refused());
  EXPECT_THAT(News(), IsEmpty());
}

TEST_F(NewsOfLeases, EachOtherEndHasItsReason) {
  Begin();
  Pass(30 * kSecondUs);
  Tick();
  EXPECT_THAT(News(), ElementsAre(LeaseNews::kLost));
  Purge();
  Begin(/*time_limit_us=*/kSecondUs);
  Pass(kSecondUs);
  Tick();
  EXPECT_THAT(News(), ElementsAre(LeaseNews::kTimedOut));
  Purge();
  Begin();
  Command by_operator = Returned();
  by_operator.mutable_release()->set_begun(true);
  Run({by_operator});
  EXPECT_THAT(News(), ElementsAre(LeaseNews::kLost));
  Purge();
  Begin();
  Purge();
  Sweep();
  EXPECT_THAT(News(), ElementsAre(LeaseNews::kCancelled));
}

TEST_F(NewsOfLeases, AnExtensionTellsTheLeaseOfItsQueue) {
  Begin();
  Configure([](auto* settings) { settings->set_lease_duration_us(7 * kSecondUs); });
  Command extend = Extend(task_.task_id(), task_.token(), 30 * kSecondUs);
  extend.mutable_extend()->set_default_duration(true);
  Run({extend});
  EXPECT_EQ(machine_->TakeHints().lease_news.at(0).duration_us, 7 * kSecondUs);
}

using AttemptsSinceRedrive = CustomerFixture;

TEST_F(AttemptsSinceRedrive, CountFromOneAgainAndLeaveOutSnoozes) {
  Add({Task("t")});
  Configure([](auto* settings) { settings->set_max_attempts(2); });
  std::vector<std::string> counts;
  for (const std::string round : {"first", "second"}) {
    Run({Snooze(TakeOne(), 0)});
    for (int attempt = 1; attempt <= 2; ++attempt) {
      const LeasedTaskOutcome task = TakeOne();
      counts.push_back(absl::StrCat(task.attempt(), "/", task.attempts_since_redrive()));
      Run({Nack("t", task.token())});
    }
    Command redrive;
    redrive.mutable_redrive()->set_queue("q");
    redrive.mutable_redrive()->set_request_id(round);
    redrive.mutable_redrive()->add_task_ids("t");
    Run({redrive});
  }
  EXPECT_THAT(counts, ElementsAre("1/1", "2/2", "3/1", "4/2"));
}

}  // namespace
}  // namespace fila::queue::testing
