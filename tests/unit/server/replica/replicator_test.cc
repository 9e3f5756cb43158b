// What a leader sends to its followers, and when. Node 3 leads; nodes 1 and 2 are played by the tests.
#include "server/replica/replication/replicator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <limits>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/replica/log/wire.h"

namespace fila::replica::replicator_test {
namespace {

using Pace = Replicator::Pace;
using State = Progress::State;
using SyncOutcome = Replicator::SyncOutcome;

constexpr NodeId kOne{1};
constexpr NodeId kTwo{2};
constexpr NodeId kLeader{3};
constexpr Epoch kEpoch{.round = 2, .node = kLeader};
constexpr Epoch kOldEpoch{.round = 1, .node = kOne};
constexpr uint64_t kEntryBytes = 100;

absl::Time At(int64_t ms) { return absl::UnixEpoch() + absl::Milliseconds(ms); }

Options SmallLimits() {
  Options options;
  options.id = kLeader;
  options.members = {kOne, kTwo, kLeader};
  options.limits.batch_bytes = 2 * kEntryBytes;
  options.limits.window_bytes = 4 * kEntryBytes;
  options.limits.window_entries = 8;
  options.limits.sync_part_bytes = 250;  // two entries
  options.limits.sync_bytes_per_request = 5 * kEntryBytes;
  options.limits.relaxed_bytes = 2 * kEntryBytes;
  return options;
}

// Such as "PREPARE to=1 [4,5] commit=3".
std::string Describe(const peer::v1::Envelope& envelope) {
  const bool is_sync = envelope.has_sync();
  std::vector<LogIndex> indexes;
  for (const auto& entry : is_sync ? envelope.sync().entries() : envelope.prepare().entries()) {
    indexes.push_back(entry.index());
  }
  const std::string common = absl::StrCat(" to=", envelope.target(), " [", absl::StrJoin(indexes, ","), "]");
  if (!is_sync) return absl::StrCat("PREPARE", common, " commit=", envelope.prepare().commit());
  return absl::StrCat("SYNC", common, " base=", envelope.sync().base(), envelope.sync().last_part() ? " last" : "");
}

class ReplicatorTest : public testing::Test, public ReplicatorHost, public LinkObserver {
 protected:
  ReplicatorTest() {
    SetTime(0);
    for (const NodeId peer : {kOne, kTwo}) links_.OnConnected({.peer = peer, .advertised_address = ""});
  }

  size_t Quorum() const override { return 2; }
  bool Counts(NodeId peer) const override { return peer != non_voter_; }
  uint64_t RequestRead(PendingRead pending, LogIndex to, uint64_t bytes_max) override {
    return last_read_ = reads_.Add(pending, to, bytes_max);
  }
  void Receive(NodeId, peer::v1::Envelope&, Came) override {}
  void OnNewDisk(NodeId) override {}
  void OnLost(NodeId) override {}
  void OnNewPath(NodeId) override {}

  void SetTime(int64_t ms) { step_.now.monotonic = At(ms); }

  void Append(int count) {
    for (int i = 0; i < count; ++i) {
      log_.Append(MakeEntry({.index = log_.last_index() + 1,
                             .epoch = kEpoch,
                             .previous_hash = log_.last_hash(),
                             .cluster_time_us = clock_.At(step_.now.monotonic)},
                            std::string(kEntryBytes, 'x')));
    }
  }

  void Commit(LogIndex index) { replicator_.OnCommitAdvanced(std::exchange(commit_, index)); }

  // The bodies up to `index` leave memory.
  void Evict(LogIndex index) { log_.Trim(index, index, {.body_bytes_kept = 0}); }

  SyncOutcome AskForSync(NodeId from, Epoch accepted, LogIndex base, uint64_t base_hash) {
    peer::v1::SyncRequest request;
    ToWire(kEpoch, request.mutable_epoch());
    ToWire(accepted, request.mutable_accepted());
    request.set_base(base);
    request.set_base_hash(base_hash);
    return replicator_.OnSyncRequest(from, request);
  }

  void AskForSync(NodeId from, Epoch accepted, LogIndex base) {
    EXPECT_EQ(AskForSync(from, accepted, base, log_.HashAt(base).value_or(0)), SyncOutcome::kHandled);
  }

  // The messages since the last call.
  std::string Sent() {
    std::vector<std::string> messages;
    for (const auto& envelope : std::exchange(step_.effects.send, {})) messages.push_back(Describe(envelope));
    return absl::StrJoin(messages, "; ");
  }

  std::string SendDue(Pace pace = Pace::kNormal) {
    replicator_.SendDue(pace);
    return Sent();
  }

  // At time 0, both followers are sent entry 1. Node 1 answers at once, and node 2 after 2 ms. At time 3, all know that
  // the entry is committed, and node 1 has been sent entry 2.
  void MakeNodeTwoSpare() {
    for (const NodeId peer : {kOne, kTwo}) replicator_.OnPrepared(peer, 0);
    Append(1);
    SendDue();
    replicator_.OnPrepared(kOne, 1);
    Commit(1);
    SetTime(2);
    replicator_.OnPrepared(kTwo, 1);
    for (const NodeId peer : {kOne, kTwo}) replicator_.OnHeartbeatSent(peer, 1);
    SetTime(3);
    Append(1);
    EXPECT_EQ(SendDue(), "PREPARE to=1 [2] commit=1");
  }

  // Node 1 prepares entry 2, which commits it.
  void CommitWithoutTheSpare() {
    replicator_.OnPrepared(kOne, 2);
    Commit(2);
    replicator_.OnHeartbeatSent(kOne, 2);
  }

  // When the next message is due, if none is due now.
  absl::Time NextSendAt(Pace pace = Pace::kNormal) {
    EXPECT_EQ(SendDue(pace), "");
    return replicator_.wake_at();
  }

  StepContext step_{.options = SmallLimits()};
  Links links_{&step_, this, Incarnation{1}};
  Role role_ = Leadership{.leader = {.epoch = kEpoch}, .commit = {}, .since = At(0)};
  Log log_{/*formation_hash=*/7, Configuration{}};
  LogIndex commit_ = 0;
  PendingReads reads_;
  ClusterClock clock_;
  NodeId non_voter_ = kNoNode;
  uint64_t last_read_ = 0;
  Replicator replicator_{{step_, *this, links_, role_, log_, commit_, reads_, clock_}};
};

TEST_F(ReplicatorTest, AFollowerGetsNoEntriesUntilItSaysWhereItsLogEnds) {
  Append(2);
  EXPECT_EQ(SendDue(), "");
  replicator_.OnPrepared(kOne, 1);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [2] commit=0");
  replicator_.Probe(kOne);
  Append(1);
  EXPECT_EQ(SendDue(), "");
}

TEST_F(ReplicatorTest, AFullWindowStopsTheStreamUntilEntriesArePrepared) {
  Append(7);
  replicator_.OnPrepared(kOne, 0);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [1,2] commit=0; PREPARE to=1 [3,4] commit=0");
  EXPECT_EQ(SendDue(), "");
  replicator_.OnPrepared(kOne, 2);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [5,6] commit=0");
}

TEST_F(ReplicatorTest, AFollowerThatIsFarBehindDoesNotStream) {
  Append(9);
  replicator_.OnPrepared(kOne, 1);
  EXPECT_EQ(replicator_.progress(kOne).state(), State::kProbe);
  replicator_.OnPrepared(kOne, 2);
  EXPECT_EQ(replicator_.progress(kOne).state(), State::kStream);
}

TEST_F(ReplicatorTest, AStreamEndsWhenItsNextEntryHasLeftMemory) {
  Append(3);
  replicator_.OnPrepared(kOne, 0);
  Evict(1);
  EXPECT_EQ(SendDue(), "");
  EXPECT_EQ(replicator_.progress(kOne).state(), State::kProbe);
}

TEST_F(ReplicatorTest, ASyncRequestRewindsTheStreamAndRepeatsTheCommitIndex) {
  Append(2);
  Commit(1);
  replicator_.OnPrepared(kOne, 0);
  SendDue();
  AskForSync(kOne, kEpoch, 1);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [2] commit=1");
  SetTime(40);
  AskForSync(kOne, kEpoch, 2);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [] commit=1");
}

TEST_F(ReplicatorTest, AFollowerOfAnOlderEpochGetsABoundedSyncInChainedParts) {
  Append(7);
  AskForSync(kOne, kOldEpoch, 1);
  for (const auto& envelope : step_.effects.send) {
    EXPECT_EQ(log_.HashAt(envelope.sync().base()), envelope.sync().base_hash());
  }
  EXPECT_EQ(Sent(), "SYNC to=1 [2,3] base=1; SYNC to=1 [4,5] base=3; SYNC to=1 [6] base=5 last");
  EXPECT_EQ(replicator_.progress(kOne).state(), State::kCatchUp);
}

TEST_F(ReplicatorTest, AFollowerThatLacksNothingStillGetsTheFirstSync) {
  Append(2);
  replicator_.SendFirstSync(kTwo, 2);
  EXPECT_EQ(Sent(), "SYNC to=2 [] base=2 last");
}

TEST_F(ReplicatorTest, ALargeSyncIsNotSentTwiceWhileItIsOnItsWay) {
  Append(4);
  AskForSync(kOne, kOldEpoch, 0);
  const std::string sync = Sent();
  AskForSync(kOne, kOldEpoch, 0);
  replicator_.OnPrepared(kOne, 2);
  EXPECT_EQ(SendDue(), "");
  SetTime(500);
  AskForSync(kOne, kOldEpoch, 0);
  EXPECT_EQ(Sent(), sync);
}

TEST_F(ReplicatorTest, AFollowerWithAnotherHistoryGetsNothing) {
  Append(3);
  EXPECT_EQ(AskForSync(kOne, kEpoch, 2, /*base_hash=*/12345), SyncOutcome::kOtherHistory);
  AskForSync(kTwo, kEpoch, 4);  // past the end
  EXPECT_EQ(SendDue(), "");
}

TEST_F(ReplicatorTest, OldEntriesAreReadOnceHoweverOftenTheFollowerAsks) {
  Append(4);
  Evict(3);
  AskForSync(kOne, kEpoch, 1);
  AskForSync(kOne, kEpoch, 1);
  EXPECT_EQ(last_read_, 1U);
  AskForSync(kOne, kEpoch, 2);
  EXPECT_EQ(SendDue(), "");
  EXPECT_FALSE(replicator_.FinishRead(kOne, 1));
  EXPECT_TRUE(replicator_.FinishRead(kOne, 2));
  EXPECT_EQ(reads_.Take(2, At(0)).from, 3U);
}

TEST_F(ReplicatorTest, UnderLightLoadASpareFollowerWaitsForTheRelaxedInterval) {
  MakeNodeTwoSpare();
  CommitWithoutTheSpare();
  EXPECT_EQ(NextSendAt(), At(40));
  SetTime(40);
  EXPECT_EQ(SendDue(), "PREPARE to=2 [2] commit=2");
  EXPECT_EQ(replicator_.wake_at(), absl::InfiniteFuture());
}

TEST_F(ReplicatorTest, ASpareFollowerStepsInIfTheQuorumIsLate) {
  MakeNodeTwoSpare();
  EXPECT_EQ(NextSendAt(), At(4));
}

TEST_F(ReplicatorTest, ASpareFollowerThatLacksManyBytesWaitsOnlyForTheGatherInterval) {
  MakeNodeTwoSpare();
  Append(2);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [3,4] commit=1");
  replicator_.OnPrepared(kOne, 4);
  Commit(4);
  EXPECT_EQ(NextSendAt(), At(4));
}

TEST_F(ReplicatorTest, AHandoverOrAForwardedWriteShortensTheWait) {
  MakeNodeTwoSpare();
  CommitWithoutTheSpare();
  EXPECT_EQ(NextSendAt(Pace::kHandover), At(4));
  peer::v1::Forward forward;
  forward.mutable_dequeue();
  replicator_.OnForward(kTwo, forward);
  EXPECT_EQ(NextSendAt(), At(40));
  replicator_.OnForward(kTwo, peer::v1::Forward());
  EXPECT_EQ(NextSendAt(), At(4));
}

TEST_F(ReplicatorTest, NoFollowerWaitsForAFasterOneThatDoesNotVote) {
  MakeNodeTwoSpare();
  non_voter_ = kOne;
  EXPECT_EQ(SendDue(), "PREPARE to=2 [2] commit=1");
}

TEST_F(ReplicatorTest, NoFollowerWaitsForAFasterOneThatIsUnreachable) {
  MakeNodeTwoSpare();
  links_.OnDisconnected(kOne);
  EXPECT_EQ(SendDue(), "PREPARE to=2 [2] commit=1");
}

TEST_F(ReplicatorTest, ACommitIndexIsSentAloneIfNoOtherMessageTakesIt) {
  Append(1);
  for (const NodeId peer : {kOne, kTwo}) replicator_.OnPrepared(peer, 1);
  SetTime(10);
  Commit(1);
  EXPECT_EQ(NextSendAt(Pace::kHandover), At(13));
  EXPECT_EQ(NextSendAt(), At(50));
  replicator_.OnHeartbeatSent(kTwo, 1);
  SetTime(50);
  EXPECT_EQ(SendDue(), "PREPARE to=1 [] commit=1");
  EXPECT_EQ(SendDue(), "");
}

TEST_F(ReplicatorTest, NothingIsDueAfterSteppingDownAndTheNextEpochProbesEveryone) {
  MakeNodeTwoSpare();
  replicator_.OnSteppedDown();
  EXPECT_EQ(replicator_.wake_at(), absl::InfiniteFuture());
  replicator_.AddPeer(NodeId{4});
  replicator_.BeginEpoch();
  for (const NodeId peer : {kOne, kTwo, NodeId{4}}) EXPECT_EQ(replicator_.progress(peer).state(), State::kProbe);
}

// A broken invariant would end the test. Requests name any index, with the right hash or a wrong one.
TEST_F(ReplicatorTest, RecoversFromReportsInAnyOrder) {
  std::mt19937_64 random(1);
  for (int step = 0; step < 20'000; ++step) {
    SetTime(step);
    const NodeId peer = random() % 2 == 0 ? kOne : kTwo;
    const LogIndex near_end = log_.last_index() - random() % std::min<LogIndex>(log_.last_index() + 1, 12);
    const LogIndex bases[] = {near_end, near_end, 0, log_.last_index() + 1, std::numeric_limits<LogIndex>::max()};
    const LogIndex base = bases[random() % std::size(bases)];
    const uint64_t hash = random() % 4 == 0 ? random() : log_.HashAt(base).value_or(0);
    if (random() % 4 == 0) Append(1);
    if (random() % 4 == 0) Commit(std::max(commit_, near_end));
    if (random() % 8 == 0) log_.Trim(commit_, commit_, {.body_bytes_kept = 0, .identities_kept = 10});
    if (random() % 3 == 0) replicator_.OnPrepared(peer, near_end);
    if (random() % 3 == 0) (void)AskForSync(peer, random() % 3 == 0 ? kOldEpoch : kEpoch, base, hash);
    if (random() % 20 == 0) replicator_.Probe(peer);
    SendDue();
  }
  replicator_.Probe(kTwo);
  replicator_.Probe(kOne);
  replicator_.OnPrepared(kOne, log_.last_index());
  Append(1);
  EXPECT_EQ(SendDue(), absl::StrCat("PREPARE to=1 [", log_.last_index(), "] commit=", commit_));
}

}  // namespace
}  // namespace fila::replica::replicator_test
