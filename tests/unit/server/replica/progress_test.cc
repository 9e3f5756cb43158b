// One follower's progress, by itself.
#include "server/replica/replication/progress.h"

#include <gtest/gtest.h>

namespace fila::replica::progress_test {
namespace {

using State = Progress::State;

constexpr absl::Duration kTimeout = absl::Milliseconds(500);

absl::Time At(int64_t ms) { return absl::UnixEpoch() + absl::Milliseconds(ms); }

// Has been sent entries 5 to 7, of 300 bytes, at time 0.
Progress Streaming() {
  Progress progress;
  progress.BecomeStream(5);
  progress.OnEntriesSent(7, 300, At(0));
  return progress;
}

// Has been sent entries 11 to 20 in a large SYNC at time 0.
Progress CatchingUp() {
  Progress progress;
  progress.BecomeCatchUp();
  progress.OnLargeSyncSent(10, 20, At(0));
  return progress;
}

TEST(Progress, SentEntriesMoveTheStreamOnAndFillItsWindow) {
  Progress progress = Streaming();
  progress.OnEntriesSent(8, 50, At(1));
  EXPECT_EQ(progress.next(), 9U);
  EXPECT_EQ(progress.bytes_in_flight(), 350U);
  EXPECT_EQ(progress.timer().last_sent_at(), At(1));
}

TEST(Progress, EveryTransitionEmptiesTheWindow) {
  Progress probed = Streaming();
  probed.BecomeProbe();
  EXPECT_EQ(probed.state(), State::kProbe);
  EXPECT_EQ(probed.bytes_in_flight(), 0U);

  Progress behind = Streaming();
  behind.BecomeCatchUp();
  EXPECT_EQ(behind.state(), State::kCatchUp);
  EXPECT_EQ(behind.bytes_in_flight(), 0U);

  Progress rewound = Streaming();
  rewound.BecomeStream(6);
  EXPECT_EQ(rewound.next(), 6U);
  EXPECT_EQ(rewound.bytes_in_flight(), 0U);
}

TEST(Progress, ARequestThatPassedALargeSyncIsIgnoredUntilTheTimeout) {
  Progress progress = CatchingUp();
  EXPECT_FALSE(progress.AdmitSyncRequest(10, At(1), kTimeout));
  EXPECT_FALSE(progress.AdmitSyncRequest(10, At(499), kTimeout));
  EXPECT_TRUE(progress.AdmitSyncRequest(10, At(500), kTimeout));
  EXPECT_TRUE(CatchingUp().AdmitSyncRequest(20, At(1), kTimeout));
}

TEST(Progress, ARequestForWhatTheStreamAlreadySendsIsIgnoredOnce) {
  Progress progress = CatchingUp();
  progress.BecomeStream(21);
  EXPECT_FALSE(progress.AdmitSyncRequest(20, At(1), kTimeout));
  EXPECT_TRUE(progress.AdmitSyncRequest(20, At(2), kTimeout));
}

TEST(Progress, TheRestOfASyncIsAwaitedOnlyWhileCatchingUp) {
  Progress progress = CatchingUp();
  EXPECT_TRUE(progress.AwaitsRestOfSync(19));
  EXPECT_FALSE(progress.AwaitsRestOfSync(20));
  progress.BecomeProbe();
  EXPECT_FALSE(progress.AwaitsRestOfSync(19));
}

TEST(Progress, OnlyTheNewestReadCountsAndOnlyOnce) {
  Progress progress = CatchingUp();
  progress.AwaitRead(1);
  progress.AwaitRead(2);
  progress.BecomeStream(21);
  EXPECT_FALSE(progress.FinishRead(1));
  EXPECT_TRUE(progress.FinishRead(2));
  EXPECT_FALSE(progress.FinishRead(2));
}

TEST(Progress, NoticesASecondRequestForTheSameDamagedEntry) {
  Progress progress;
  EXPECT_FALSE(progress.NoteUnreadable(4));
  EXPECT_FALSE(progress.NoteUnreadable(5));
  EXPECT_TRUE(progress.NoteUnreadable(5));
}

TEST(Progress, LacksTheCommitIndexSinceTheFirstOneThatItMissed) {
  Progress progress;
  progress.OnCommitSent(3);
  progress.OnCommitAdvanced(3, At(10));
  progress.OnCommitAdvanced(4, At(20));
  EXPECT_EQ(progress.lacks_commit_since(), At(10));
}

TEST(Progress, IsUrgentWithRecentReadersOrAnUnconfirmedConfiguration) {
  Progress progress;
  progress.OnCommitSent(3);
  EXPECT_FALSE(progress.IsUrgent(/*configuration=*/3, At(0)));
  EXPECT_TRUE(progress.IsUrgent(/*configuration=*/4, At(0)));
  progress.readers().OnWrite(At(0));
  EXPECT_TRUE(progress.IsUrgent(/*configuration=*/3, At(99)));
  EXPECT_FALSE(progress.IsUrgent(/*configuration=*/3, At(100)));
}

TEST(Progress, ANewEpochForgetsWhatWasSentButNotTheReaders) {
  Progress progress = CatchingUp();
  progress.AwaitRead(1);
  progress.BecomeStream(21);
  progress.OnEntriesSent(21, 100, At(0));
  progress.OnCommitSent(20);
  progress.readers().OnRead(At(0));

  progress.BeginEpoch();
  EXPECT_EQ(progress.state(), State::kProbe);
  EXPECT_EQ(progress.sent_commit(), 0U);
  EXPECT_FALSE(progress.read().has_value());
  EXPECT_EQ(progress.timer().last_sent_at(), absl::InfinitePast());
  EXPECT_TRUE(progress.readers().Present(At(1)));
  progress.BecomeCatchUp();
  EXPECT_FALSE(progress.AwaitsRestOfSync(10));
}

TEST(ProgressDeathTest, ALeaderThatBreaksAnInvariantStops) {
  EXPECT_DEATH(Progress().BecomeStream(0), "a stream has a next entry");
  EXPECT_DEATH(Progress().OnEntriesSent(1, 10, At(0)), "only a streaming follower");
  EXPECT_DEATH(Streaming().OnEntriesSent(7, 10, At(0)), "only moves forward");
  EXPECT_DEATH(CatchingUp().SetBytesInFlight(10), "only a stream has bytes");
  EXPECT_DEATH(CatchingUp().OnLargeSyncSent(20, 20, At(0)), "has entries");
  EXPECT_DEATH(Streaming().AwaitRead(1), "catches up");
}

}  // namespace
}  // namespace fila::replica::progress_test
