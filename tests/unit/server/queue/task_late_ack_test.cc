// Work that was done is not done again just because its ack is late.
#include <gmock/gmock.h>

#include <functional>
#include <string>
#include <vector>

#include "tests/unit/server/queue/customer_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class LateAck : public CustomerFixture {
 protected:
  using Ending = std::function<void(const LeasedTaskOutcome&)>;
  static constexpr auto kOk = storage::v1::LEASE_STATUS_OK;
  static constexpr auto kStale = storage::v1::LEASE_STATUS_STALE;

  LeasedTaskOutcome Begin() {
    Add({Task("t" + std::to_string(++changes_))});
    return TakeOne();
  }
  void Expire() {
    Pass(30 * kSecondUs);
    Tick();
  }
};

TEST_F(LateAck, CountsAfterAnExpiryOrANackAlsoForADeadLetter) {
  const std::vector<Ending> endings = {
      [this](const auto&) { Expire(); }, [this](const auto& task) { Run({Nack(task.task_id(), task.token())}); },
      [this](const auto& task) { Run({Nack(task.task_id(), task.token(), kSecondUs)}); },
      [this](const auto& task) { Run({Snooze(task, kSecondUs)}); }};
  Run({Enqueue({})});
  for (const uint32_t attempts : {5U, 1U}) {
    Configure([=](auto* settings) { settings->set_max_attempts(attempts); });
    for (const Ending& end : endings) {
      const LeasedTaskOutcome task = Begin();
      end(task);
      Restart();
      EXPECT_EQ(Status(Extend(task.task_id(), task.token(), kSecondUs)), kStale);
      Command ack = Ack(task.task_id(), task.token());
      ack.mutable_ack()->mutable_leases(0)->set_result("42");
      EXPECT_EQ(Status(ack), kOk);
      EXPECT_EQ(Status(ack), storage::v1::LEASE_STATUS_ALREADY_DONE);
      EXPECT_EQ(Details(task.task_id()).result(), "42");
      EXPECT_EQ(Details(task.task_id()).attempt(), 1U);
      EXPECT_EQ(machine_->task_count(), 0U);
    }
  }
  for (const RowKind kind : {RowKind::kAttempts, RowKind::kRetrying, RowKind::kDead}) EXPECT_EQ(RowsOf(kind), 0);
}

TEST_F(LateAck, DoesNotCountOnceSomethingElseHasHappenedToTheTask) {
  Run({Enqueue({})});
  const auto redrive = [this](const LeasedTaskOutcome& task) {
    Command command = Nack(task.task_id(), task.token());
    command.mutable_nack()->set_reject(true);
    Command back;
    back.mutable_redrive()->set_queue("q");
    back.mutable_redrive()->set_max_tasks(1);
    Run({command, back});
  };
  const std::vector<Ending> endings = {
      [this](const auto&) { Expire(), TakeOne("other"), Expire(); },
      [this](const auto& task) { Expire(), Cancel(task.task_id()); }, [this](const auto&) { Expire(), Purge(); },
      [this](const auto& task) { Run({Release(task.task_id(), task.token())}); }, redrive};
  for (const Ending& end : endings) {
    const LeasedTaskOutcome task = Begin();
    end(task);
    EXPECT_EQ(Status(Ack(task.task_id(), task.token())), kStale) << task.task_id();
    Cancel(task.task_id());
  }
  Configure([](auto* settings) { settings->set_time_limit_us(10 * kSecondUs); });
  const LeasedTaskOutcome task = Begin();
  Expire();
  EXPECT_EQ(Status(Ack(task.task_id(), task.token())), kStale) << "it has timed out";
}

// The handler may have given up at its time limit, whatever has become of its lease.
TEST_F(LateAck, DoesNotCountBeyondTheTimeLimitOfAnExpiredOrSparedLease) {
  Run({Enqueue({})});
  Configure([](auto* settings) { settings->set_time_limit_us(40 * kSecondUs); });
  for (const int64_t late_us : {10 * kSecondUs - 1, 10 * kSecondUs}) {
    const LeasedTaskOutcome task = Begin();
    Expire();
    Pass(late_us);
    EXPECT_EQ(Status(Ack(task.task_id(), task.token())), late_us < 10 * kSecondUs ? kOk : kStale);
    Cancel(task.task_id());
  }
  const LeasedTaskOutcome task = Begin();
  storage::v1::Batch batch;
  batch.set_apply_version(kApplyVersion);
  batch.set_expire_before_us(now_us_);
  batch.add_commands(Ack(task.task_id(), task.token()).SerializeAsString());
  const Entry entry = log_.Append(EntryKind::kBatch, now_us_ + 40 * kSecondUs, batch.SerializeAsString());
  EXPECT_EQ(machine_->Apply(entry, Results::kWanted).results.at(0).update().updates(0).status(), kStale);
}

class NoRetry : public LateAck {
 protected:
  storage::v1::LeaseStatus Forbid(const LeasedTaskOutcome& task) {
    Command command = Extend(task.task_id(), task.token(), 30 * kSecondUs);
    command.mutable_extend()->set_no_retry(true);
    return Status(command);
  }
  storage::v1::TaskState StateOf(const LeasedTaskOutcome& task) { return Details(task.task_id()).state(); }
};

TEST_F(NoRetry, MakesADeadLetterOfALostTaskAndOfNoOther) {
  const LeasedTaskOutcome begun = Begin();
  const LeasedTaskOutcome prefetched = Begin();
  EXPECT_EQ(Forbid(begun), kOk);
  EXPECT_EQ(Status(Extend(begun.task_id(), begun.token(), kSecondUs)), kOk);
  Restart();
  Expire();
  EXPECT_THAT(Drain(), ElementsAre(prefetched.task_id()));
  EXPECT_EQ(StateOf(begun), storage::v1::TASK_STATE_DEAD);
  EXPECT_EQ(Details(begun.task_id()).attempts(0).reason(),
            "its worker was lost while it ran, and it must not run twice");
}

TEST_F(NoRetry, LetsTheWorkerFinishEvenBeyondTheTimeLimit) {
  Run({Enqueue({})});
  for (const int64_t limit_us : {int64_t{0}, 10 * kSecondUs, 40 * kSecondUs}) {
    Configure([=](auto* settings) { settings->set_time_limit_us(limit_us); });
    const LeasedTaskOutcome task = Begin();
    Forbid(task);
    Expire();
    Expire();
    EXPECT_EQ(StateOf(task), storage::v1::TASK_STATE_DEAD);
    EXPECT_EQ(Status(Ack(task.task_id(), task.token())), kOk);
    EXPECT_EQ(machine_->task_count(), 0U);
  }
}

TEST_F(NoRetry, StillCountsAfterAnExpiryButNotAfterANackOrAnotherDelivery) {
  const LeasedTaskOutcome cut_off = Begin();
  Expire();
  EXPECT_EQ(Forbid(cut_off), kStale);
  EXPECT_EQ(StateOf(cut_off), storage::v1::TASK_STATE_DEAD);
  EXPECT_EQ(Status(Ack(cut_off.task_id(), cut_off.token())), kOk);

  const LeasedTaskOutcome nacked = Begin();
  Run({Nack(nacked.task_id(), nacked.token())});
  EXPECT_EQ(Forbid(nacked), kStale);
  EXPECT_EQ(TakeOne().task_id(), nacked.task_id());
  Expire();
  EXPECT_EQ(Forbid(nacked), kStale);
  EXPECT_THAT(Drain(), ElementsAre(nacked.task_id()));
}

TEST_F(NoRetry, EndsWithItsLease) {
  const auto redrive = [this](const auto&) {
    Expire();
    Command back;
    back.mutable_redrive()->set_queue("q");
    back.mutable_redrive()->set_max_tasks(1);
    Run({back});
  };
  const std::vector<Ending> endings = {[this](const auto& task) { Run({Nack(task.task_id(), task.token())}); },
                                       [this](const auto& task) { Run({Release(task.task_id(), task.token())}); },
                                       redrive};
  for (const Ending& end : endings) {
    const LeasedTaskOutcome task = Begin();
    Forbid(task);
    end(task);
    Forbid(task);  // a late copy
    EXPECT_EQ(TakeOne().task_id(), task.task_id());
    Expire();
    EXPECT_THAT(Drain(), ElementsAre(task.task_id()));
    Cancel(task.task_id());
  }
}

TEST_F(LateAck, CountsByNameOnlyForTheLastWorker) {
  const std::string task_id = Begin().task_id();
  Expire();
  TakeOne("second");
  Expire();
  EXPECT_EQ(Status(AckByWorker(task_id, "w")), kStale);
  EXPECT_EQ(Status(AckByWorker(task_id, "second")), kOk);
  EXPECT_THAT(Drain(), IsEmpty());
}

TEST_F(LateAck, ALateCompletionAddsItsNextTaskOnce) {
  const LeasedTaskOutcome task = Begin();
  Expire();
  Command complete;
  *complete.mutable_complete()->mutable_ack() = Ack(task.task_id(), task.token()).ack();
  *complete.mutable_complete()->add_follow_ups() = Enqueue({"next"}).enqueue();
  EXPECT_EQ(RunOne(complete).complete().status(), kOk);
  EXPECT_EQ(RunOne(complete).complete().status(), storage::v1::LEASE_STATUS_ALREADY_DONE);
  EXPECT_THAT(Drain(), ElementsAre("next"));
}

TEST_F(LateAck, ABatchCanSpareTheLeasesThatEndedDuringAStall) {
  Begin();
  const int64_t deadline_us = now_us_ + 30 * kSecondUs;
  Pass(40 * kSecondUs);
  for (const int64_t before_us : {deadline_us, deadline_us + 1}) {
    storage::v1::Batch batch;
    batch.set_apply_version(kApplyVersion);
    batch.set_expire_before_us(before_us);
    machine_->Apply(log_.Append(EntryKind::kBatch, now_us_, batch.SerializeAsString()), Results::kNone);
    EXPECT_EQ(Counts().leased, before_us == deadline_us ? 1U : 0U);
  }
}

}  // namespace
}  // namespace fila::queue::testing
