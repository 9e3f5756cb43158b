// When a node renews the leases of its streams, when a slot is free, and what a worker is told.
#include "server/frontend/shared/leases/kept_leases.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace fila::api {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The task with token N is "tN".
class KeptLeasesTest : public ::testing::Test {
 protected:
  using StreamId = KeptLeases::StreamId;
  struct Sent {
    absl::Time at;
    storage::v1::ExtendCommand extend;
  };

  // A lease of zero is the queue's.
  StreamId Open(absl::Duration lease = absl::ZeroDuration(), const std::string& queue = "q") {
    storage::v1::LeaseCommand terms;
    terms.set_queue(queue);
    terms.set_default_duration(lease == absl::ZeroDuration());
    terms.set_lease_duration_us(absl::ToInt64Microseconds(terms.default_duration() ? absl::Seconds(30) : lease));
    return leases_.Open(terms);
  }
  void Keep(StreamId stream, uint64_t token, absl::Duration lease = absl::Seconds(30)) {
    storage::v1::LeasedTaskOutcome task;
    task.set_task_id(absl::StrCat("t", token));
    task.set_token(token);
    task.set_lease_duration_us(absl::ToInt64Microseconds(lease));
    leases_.Keep(stream, task, now_);
  }
  void Hear(const LeaseNews& news) { leases_.OnNews({&news, 1}, now_); }

  // Lets time pass. Returns the renewals, each of which gets `end_` and `status_` at once.
  std::vector<Sent> Pass(absl::Duration span) {
    std::vector<Sent> sent;
    const absl::Time until = now_ + span;
    while (leases_.next_due() <= until) {
      now_ = std::max(now_, leases_.next_due());
      for (const KeptLeases::Renewal& renewal : Renew()) {
        storage::v1::Command command;
        EXPECT_TRUE(command.ParseFromString(renewal.command));
        sent.push_back({now_, command.extend()});
        Answer(renewal);
      }
    }
    now_ = until;
    return sent;
  }
  std::vector<KeptLeases::Renewal> Renew() {
    return leases_.Renew(now_, [this](StreamId) {
      return Pulse{.silence = std::max(now_ - silent_since_, absl::ZeroDuration()), .ping_after = ping_after_};
    });
  }
  void Answer(const KeptLeases::Renewal& renewal) {
    CallOutcome outcome{.end = end_};
    for (size_t i = 0; end_ == CallEnd::kDone && i < renewal.leases.size(); ++i) {
      outcome.result.mutable_update()->add_updates()->set_status(status_);
    }
    leases_.OnRenewed(renewal, outcome, now_);
  }
  std::vector<std::string> Told(StreamId stream) {
    std::vector<std::string> told;
    for (const v1::EndedLease& ended : leases_.TakeEnded(stream)) {
      told.push_back(absl::StrCat(ended.task_id(), " ", ended.lease_token(), " ", v1::LeaseEnd_Name(ended.reason())));
    }
    return told;
  }

  KeptLeases leases_;
  absl::Time now_ = absl::FromUnixMillis(123'456'789);
  absl::Time silent_since_ = absl::InfiniteFuture();
  absl::Duration ping_after_ = kPingAfter;
  CallEnd end_ = CallEnd::kDone;
  storage::v1::LeaseStatus status_ = storage::v1::LEASE_STATUS_OK;
};

TEST_F(KeptLeasesTest, ALeaseIsRenewedForItsOwnDurationUntilItsStreamCloses) {
  for (const absl::Duration lease : {absl::Seconds(1), absl::Seconds(30), absl::Hours(12)}) {
    const StreamId stream = Open();
    Keep(stream, 1, lease);
    absl::Time last = now_;
    const absl::Duration period = std::min(lease / 3, absl::Seconds(10));
    const std::vector<Sent> renewals = Pass(10 * period);
    EXPECT_EQ(renewals.size(), 10U);
    for (const Sent& sent : renewals) {
      EXPECT_LE(sent.at - std::exchange(last, sent.at), period);
      EXPECT_EQ(sent.extend.queue(), "q");
      EXPECT_EQ(sent.extend.leases(0).task_id(), "t1");
      EXPECT_EQ(absl::Microseconds(sent.extend.lease_duration_us()), lease);
      EXPECT_FALSE(sent.extend.default_duration()) << "the queue's lease can change to one that is too short";
    }
    leases_.Close(stream);
    EXPECT_THAT(Pass(lease), IsEmpty());
  }
}

TEST_F(KeptLeasesTest, ThousandsOfStreamsShareAFewCommands) {
  for (uint64_t token = 1; token <= 5'000; ++token) {
    Keep(Open(absl::ZeroDuration(), token == 1 ? "other" : "q"), token);
    Pass(absl::Milliseconds(2));
  }
  int renewed = 0;
  const std::vector<Sent> renewals = Pass(absl::Seconds(10));
  for (const Sent& sent : renewals) {
    renewed += sent.extend.leases_size();
    EXPECT_LE(sent.extend.leases_size(), 1'000);
    EXPECT_EQ(sent.extend.queue() == "other", sent.extend.leases(0).token() == 1);
  }
  EXPECT_EQ(renewed, 5'000);
  EXPECT_LE(renewals.size(), 9U);
}

TEST_F(KeptLeasesTest, TheLeaseOfASilentWorkerEndsWithinTwoLeaseTimesButOutlastsAHealthySilence) {
  for (const auto& [ping_after, most] : {std::pair(kPingAfter, 10), std::pair(kPingCrowdAfter, 25)}) {
    ping_after_ = ping_after;
    for (const int seconds : {1, 2, 3, 4, 5, 7, 10, 12, 13, 30, 600}) {
      for (int phase_ms = 0; phase_ms < 10'000; phase_ms += 777) {
        const absl::Duration lease = absl::Seconds(seconds);
        const StreamId stream = Open();
        Keep(stream, 1, lease);
        silent_since_ = now_ + absl::Milliseconds(phase_ms);
        const absl::Duration lasts = Pass(2 * lease + absl::Minutes(1)).back().at + lease - silent_since_;
        EXPECT_GE(lasts, ping_after + absl::Seconds(6)) << lease;
        EXPECT_LE(lasts, std::max(2 * lease, absl::Seconds(most) + absl::Milliseconds(200))) << lease;
        leases_.Close(stream);
      }
    }
  }
}

TEST_F(KeptLeasesTest, RenewalsGoOnSoonAfterASilenceOrAFailure) {
  Keep(Open(), 1);
  silent_since_ = now_ - absl::Minutes(1);
  EXPECT_THAT(Pass(absl::Seconds(15)), IsEmpty());
  silent_since_ = absl::InfiniteFuture();
  end_ = CallEnd::kNoLeader;
  EXPECT_EQ(Pass(absl::Seconds(1)).size(), 10U);
  end_ = CallEnd::kDone;
  EXPECT_EQ(Pass(absl::Seconds(5)).size(), 1U);
}

TEST_F(KeptLeasesTest, AnAckAtAnyNodeFreesTheSlotWithoutAWord) {
  const StreamId stream = Open();
  const StreamId other = Open();
  Keep(stream, 1);
  Keep(stream, 2);
  Keep(other, 3);
  Hear({.kind = LeaseNews::kSettled, .token = 2});
  EXPECT_EQ(leases_.SlotsTaken(stream), 1U);
  EXPECT_THAT(leases_.TakeChanged(), ElementsAre(stream));
  EXPECT_THAT(Told(stream), IsEmpty());
  leases_.Settle(stream, "t3", 3);
  leases_.Settle(stream, "wrong", 1);
  EXPECT_EQ(leases_.SlotsTaken(stream) + leases_.SlotsTaken(other), 2U);
  leases_.Settle(stream, "t1", 1);
  leases_.Settle(other, "t3", 3);
  EXPECT_THAT(Pass(absl::Minutes(1)), IsEmpty());
}

TEST_F(KeptLeasesTest, ALeaseThatHasEndedIsToldOnceAndKeepsItsSlotUntilItIsSettled) {
  const StreamId stream = Open();
  for (const uint64_t token : {1, 2, 3}) Keep(stream, token);
  Hear({.kind = LeaseNews::kCancelled, .token = 1});
  Hear({.kind = LeaseNews::kTimedOut, .token = 2});
  Hear({.kind = LeaseNews::kLost, .token = 3});
  Hear({.kind = LeaseNews::kCancelled, .token = 3});
  EXPECT_THAT(leases_.TakeChanged(), ElementsAre(stream));
  EXPECT_THAT(Told(stream), ElementsAre("t1 1 LEASE_END_CANCELLED", "t2 2 LEASE_END_TIMED_OUT", "t3 3 LEASE_END_LOST"));
  EXPECT_THAT(Pass(absl::Minutes(1)), IsEmpty());
  EXPECT_EQ(leases_.SlotsTaken(stream), 3U);
  Hear({.kind = LeaseNews::kSettledLate, .token = 1, .task = HashOfTask("q", "t1")});
  EXPECT_EQ(leases_.SlotsTaken(stream), 2U);
}

TEST_F(KeptLeasesTest, ACallForAnotherTaskOrQueueFreesNothing) {
  const StreamId stream = Open();
  Keep(stream, 1);
  Hear({.kind = LeaseNews::kSettledLate, .token = 1, .task = HashOfTask("other", "t1")});
  Hear({.kind = LeaseNews::kSettledLate, .token = 1, .task = HashOfTask("q", "t2")});
  EXPECT_EQ(Pass(absl::Seconds(10)).size(), 1U);
}

TEST_F(KeptLeasesTest, ARenewalThatCrossesAnAckIsNoLoss) {
  const StreamId stream = Open();
  Keep(stream, 1);
  Keep(stream, 2);
  status_ = storage::v1::LEASE_STATUS_STALE;
  now_ = leases_.next_due();
  ASSERT_EQ(Pass(absl::Seconds(1)).size(), 1U);
  Hear({.kind = LeaseNews::kSettled, .token = 1});
  EXPECT_THAT(Pass(absl::Minutes(1)), IsEmpty());
  EXPECT_THAT(Told(stream), ElementsAre("t2 2 LEASE_END_LOST"));
  EXPECT_EQ(leases_.SlotsTaken(stream), 1U);
}

TEST_F(KeptLeasesTest, AHeldTaskIsRenewedAtOnceAndThenAtThePaceOfItsQueue) {
  const StreamId stream = Open();
  leases_.TakeOver(stream, "t1", 1, now_);
  leases_.TakeOver(stream, "t1", 1, now_);
  EXPECT_EQ(leases_.SlotsTaken(stream), 1U);
  EXPECT_TRUE(Pass(absl::ZeroDuration()).at(0).extend.default_duration());
  EXPECT_EQ(Pass(absl::Seconds(1)).size(), 3U) << "the queue's lease may be the shortest";
  Hear({.kind = LeaseNews::kExtended, .token = 1, .duration_us = 9'000'000});
  Pass(absl::Seconds(1));
  const std::vector<Sent> renewals = Pass(absl::Seconds(9));
  ASSERT_EQ(renewals.size(), 3U);
  EXPECT_EQ(renewals[0].extend.lease_duration_us(), 9'000'000);
  Hear({.kind = LeaseNews::kTimedOut, .token = 1});
  EXPECT_EQ(leases_.SlotsTaken(stream), 1U);
}

TEST_F(KeptLeasesTest, AHeldTaskWhoseLeaseIsOverTakesNoSlot) {
  const StreamId stream = Open(absl::Seconds(5));
  leases_.TakeOver(stream, "t1", 1, now_);
  status_ = storage::v1::LEASE_STATUS_NOT_FOUND;
  EXPECT_EQ(Pass(absl::ZeroDuration()).at(0).extend.lease_duration_us(), 5'000'000);
  EXPECT_THAT(Told(stream), ElementsAre("t1 1 LEASE_END_LOST"));
  EXPECT_EQ(leases_.SlotsTaken(stream), 0U);
}

TEST_F(KeptLeasesTest, TheEndOfAnOldStreamLeavesTheLeaseToTheNewOne) {
  const StreamId old = Open();
  const StreamId now = Open(absl::Seconds(30));
  for (const uint64_t token : {1, 2}) {
    Keep(old, token);
    leases_.TakeOver(now, absl::StrCat("t", token), token, now_);
  }
  Hear({.kind = LeaseNews::kSettled, .token = 1});
  EXPECT_THAT(leases_.TakeChanged(), ElementsAre(old, now));
  leases_.Close(old);
  EXPECT_EQ(leases_.SlotsTaken(now), 1U);
  EXPECT_EQ(Pass(absl::Seconds(20)).size(), 3U);
}

TEST_F(KeptLeasesTest, AShorterExtensionByTheWorkerBringsTheRenewalForward) {
  Keep(Open(), 1, absl::Minutes(5));
  Hear({.kind = LeaseNews::kExtended, .token = 1, .duration_us = 3'000'000});
  EXPECT_EQ(Pass(absl::Seconds(1)).at(0).extend.lease_duration_us(), 300'000'000);
}

TEST_F(KeptLeasesTest, NoSlotWaitsForNewsThatAGapHasSwallowed) {
  const StreamId stream = Open();
  for (const uint64_t token : {1, 2}) Keep(stream, token);
  Hear({.kind = LeaseNews::kCancelled, .token = 1});
  now_ = leases_.next_due();
  const KeptLeases::Renewal before = Renew().at(0);
  Hear({.kind = LeaseNews::kGap});
  EXPECT_EQ(leases_.SlotsTaken(stream), 1U);
  Answer(before);  // the task may have been settled since
  status_ = storage::v1::LEASE_STATUS_STALE;
  Pass(absl::ZeroDuration());
  EXPECT_EQ(leases_.SlotsTaken(stream), 0U);
}

}  // namespace
}  // namespace fila::api
