// Rule 8 for a follower that has copied a task state while its leader changed.
#include <gtest/gtest.h>

#include <optional>
#include <utility>
#include <vector>

#include "server/replica/replica.h"
#include "server/replica/wire.h"

namespace fila::replica {
namespace {

constexpr Epoch kFirst{.round = 1, .node = NodeId{1}};
constexpr Epoch kSecond{.round = 2, .node = NodeId{2}};

Incarnation DiskOf(NodeId node) { return Incarnation{ToInt(node) * 10}; }

class Follower {
 public:
  Follower() {
    Options options{.id = NodeId{3}};
    Recovered recovered;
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
    }
  }
  void Deliver(NodeId from, peer::v1::Envelope envelope) {
    envelope.set_source(ToInt(from));
    envelope.set_target(3);
    envelope.set_incarnation(ToInt(DiskOf(from)));
    Step(PeerMessage{std::move(envelope)});
    Step(Drained{});
  }

  std::optional<uint64_t> copy_wanted;
  std::optional<LogIndex> asked_from;  // the base of the newest SYNC_REQUEST

 private:
  std::optional<Replica> replica_;
  absl::Time now_ = absl::UnixEpoch() + absl::Hours(1);
};

TEST(ReplicaFollower, AsksForMoreIfAPartEndsWhereItsCopyDoes) {
  std::vector<Entry> log;
  for (LogIndex index = 1; index <= 4; ++index) {
    const uint64_t previous = log.empty() ? 1 : log.back().header.Hash();
    log.push_back(MakeEntry({.index = index, .epoch = kFirst, .previous_hash = previous}, "entry"));
  }
  Follower follower;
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

}  // namespace
}  // namespace fila::replica
