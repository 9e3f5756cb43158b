// One follower, which gets its messages from the test.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/log/wire.h"
#include "server/replica/replica.h"

namespace fila::replica {
namespace {

constexpr Epoch kFirst{.round = 1, .node = NodeId{1}};
constexpr Epoch kSecond{.round = 2, .node = NodeId{2}};

Incarnation DiskOf(NodeId node) { return Incarnation{ToInt(node) * 10}; }

class LoneFollower {
 public:
  explicit LoneFollower(uint32_t kept_version = queue::kApplyVersionOldest - 1) {
    Options options{.id = NodeId{3}};
    Recovered recovered;
    recovered.kept_version = kept_version;
    recovered.log.metadata = {.id = NodeId{3}, .incarnation = DiskOf(NodeId{3}), .cluster_id = "c", .members = {}};
    for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
      options.members.push_back(node);
      recovered.log.metadata.members.push_back({node, DiskOf(node)});
    }
    replica_.emplace(options, recovered);
    Step(Drained{});
    for (const NodeId node : {NodeId{1}, NodeId{2}}) {
      Step(PeerConnected{node, ""});
      peer::v1::Envelope first;  // of every stream
      first.mutable_heartbeat()->set_role(peer::v1::ROLE_FOLLOWER);
      Deliver(node, std::move(first));
    }
  }

  void Step(Event event) {
    Effects effects = replica_->Step({now_, absl::UnixEpoch()}, std::move(event));
    for (const CopyState& copy : effects.copy) copy_wanted = copy.request;
    for (peer::v1::Envelope& envelope : effects.send) {
      if (envelope.has_sync_request()) asked_from = envelope.sync_request().base();
      if (envelope.has_forward()) forwarded.push_back(envelope.forward().kind_case());
      if (envelope.has_heartbeat()) sent_[NodeId{envelope.target()}] = envelope.heartbeat();
    }
  }
  void Deliver(NodeId from, peer::v1::Envelope envelope) {
    envelope.set_source(ToInt(from));
    envelope.set_target(3);
    envelope.set_incarnation(ToInt(DiskOf(from)));
    Step(PeerMessage{std::move(envelope)});
    Step(Drained{});
  }
  // Makes the peer reachable, by an echo. The node of kFirst says that it leads.
  void Hear(NodeId from, const std::string& version) {
    peer::v1::Envelope envelope;
    peer::v1::Heartbeat& beat = *envelope.mutable_heartbeat();
    beat.set_role(from == kFirst.node ? peer::v1::ROLE_LEADER : peer::v1::ROLE_FOLLOWER);
    ToWire(kFirst, beat.mutable_promised());
    beat.set_quorum_connected(true);
    beat.set_version(version);
    beat.set_sequence(++beats_);
    beat.set_echo_life(sent_.at(from).life());
    beat.set_echo(sent_.at(from).sequence());
    beat.set_direct_echo(beat.echo());
    Deliver(from, std::move(envelope));
  }
  void SubmitEachKind() {
    const absl::Time deadline = now_ + absl::Seconds(10);
    Step(SubmitCommand{.ticket = 1, .command = "", .deadline = deadline});
    Step(SubmitDequeue{.ticket = 2, .lease = {}, .wait_until = deadline, .deadline = deadline});
    Step(SubmitRead{.ticket = 3, .deadline = deadline});
    Step(SubmitTransfer{.ticket = 4, .target = NodeId{3}, .deadline = deadline});
    Step(Drained{});
  }

  std::optional<uint64_t> copy_wanted;
  std::optional<LogIndex> asked_from;  // the base of the newest SYNC_REQUEST
  std::vector<peer::v1::Forward::KindCase> forwarded;

 private:
  std::optional<Replica> replica_;
  absl::Time now_ = absl::UnixEpoch() + absl::Hours(1);
  std::map<NodeId, peer::v1::Heartbeat> sent_;  // the newest to each peer
  uint64_t beats_ = 0;
};

// Rule 8, for a follower that has copied a task state while its leader changed.
TEST(ReplicaFollower, AsksForMoreIfAPartEndsWhereItsCopyDoes) {
  std::vector<Entry> log;
  for (LogIndex index = 1; index <= 4; ++index) {
    const uint64_t previous = log.empty() ? 1 : log.back().header.Hash();
    log.push_back(MakeEntry({.index = index, .epoch = kFirst, .previous_hash = previous}, "entry"));
  }
  LoneFollower follower;
  peer::v1::Envelope announce;
  ToWire(kFirst, announce.mutable_leader_announce()->mutable_epoch());
  follower.Deliver(kFirst.node, announce);
  peer::v1::Envelope offer;
  ToWire(kFirst, offer.mutable_state_offer()->mutable_epoch());
  offer.mutable_state_offer()->set_first_index(5);
  follower.Deliver(kFirst.node, offer);
  ASSERT_TRUE(follower.copy_wanted.has_value());
  const queue::AppliedState state{.index = 4, .epoch = kFirst, .hash = log.back().header.Hash()};
  follower.Step(StateCopied{.request = *follower.copy_wanted, .copy = StateCopied::Copy{.state = state}});

  follower.asked_from.reset();
  peer::v1::Envelope envelope;
  peer::v1::Sync& sync = *envelope.mutable_sync();
  ToWire(kSecond, sync.mutable_epoch());
  for (const Entry& entry : log) ToWire(entry.header, *entry.body, sync.add_entries());
  sync.set_adopted_last_index(6);
  sync.set_last_part(true);
  follower.Deliver(kSecond.node, envelope);
  EXPECT_EQ(follower.asked_from, 4U) << "nothing was written, so there is no sync to wait for";
}

using peer::v1::Forward;
using ::testing::ElementsAre;

// The calls come before the follower knows who leads. That it hears all nodes says nothing about the leader.
TEST(ReplicaFollower, CommandsWaitUntilAnOldLeaderHasNamedTodaysRules) {
  LoneFollower follower;
  follower.SubmitEachKind();
  follower.Hear(NodeId{2}, "0.6.0");
  follower.Hear(kFirst.node, "0.6.0");
  EXPECT_THAT(std::exchange(follower.forwarded, {}),
              ElementsAre(Forward::kReadIndex, Forward::kTransfer, Forward::kCommand));
  for (const uint32_t version : {queue::kApplyVersionOldest - 1, queue::kApplyVersionOldest}) {
    EXPECT_THAT(follower.forwarded, ElementsAre());
    follower.Step(Applied{.state = {}, .results = {}, .hints = {}, .kept_version = version});
    follower.Step(Drained{});
  }
  EXPECT_THAT(follower.forwarded, ElementsAre(Forward::kEnqueue, Forward::kDequeue));
}

TEST(ReplicaFollower, NothingWaitsOnceTheLeaderOrTheStateHasTodaysRules) {
  for (const bool kept : {false, true}) {
    LoneFollower follower(kept ? queue::kApplyVersionOldest : 0);
    follower.SubmitEachKind();
    follower.Hear(kFirst.node, kept ? "0.6.0" : "0.7.0");
    EXPECT_THAT(follower.forwarded,
                ElementsAre(Forward::kEnqueue, Forward::kDequeue, Forward::kReadIndex, Forward::kTransfer));
  }
}

}  // namespace
}  // namespace fila::replica
