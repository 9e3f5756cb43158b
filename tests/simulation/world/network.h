// The streams between simulated nodes. They behave like those of server/transport: each pair has one, the lower id
// opens it, and reopens it after it breaks. Once a stream has broken, nothing arrives from it. Nodes of different
// clusters get no stream, and only say who they are. Nodes are named by their machines (Node::machine).
#ifndef FILA_TESTS_SIMULATION_WORLD_NETWORK_H_
#define FILA_TESTS_SIMULATION_WORLD_NETWORK_H_

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "tests/simulation/base/violation.h"
#include "tests/simulation/world/narrow_links.h"

namespace fila::sim {

class World;

// Not thread-safe.
class Network {
 public:
  Network(World* world, size_t nodes);

  // Uses the stream to envelope.target(), or to its twin. Drops the message if there is none.
  void Send(NodeId from, peer::v1::Envelope&& envelope);

  // The process runs, or lists other nodes than before, so streams to it can open.
  void ProcessUp(NodeId node);
  // The process ended, so its streams break.
  void ProcessDown(NodeId node);

  // Blocks one direction. Datagrams are lost. Messages on a stream arrive after Heal, unless it broke meanwhile.
  void Cut(NodeId from, NodeId to);
  void Heal(NodeId from, NodeId to);
  void HealAll();
  bool IsCut(NodeId from, NodeId to) const { return At(from, to).cut; }
  // They list each other, are not of different clusters, and neither direction is cut.
  bool CanTalk(NodeId a, NodeId b) const;
  // Both ends notice it soon.
  void BreakStream(NodeId a, NodeId b);

  // From now on, no message is lost, repeated or slow.
  void Calm() { calm_ = true; }

  // Only used if the profile has a bandwidth.
  NarrowLinks& narrow() { return narrow_; }

 private:
  struct Stuck {
    peer::v1::Envelope envelope;
    uint64_t generation = 0;
  };
  struct Direction {
    bool cut = false;
    Micros last_control = 0;  // when the newest message of each lane arrives
    Micros last_bulk = 0;
    std::vector<Stuck> stuck;  // while cut
    Micros heard_at = 0;       // when the stream opened or last delivered
    bool answered = false;     // the newest PeerAnswered was not silent
  };
  struct Pair {
    uint64_t generation = 0;  // 0: no stream
    bool attempt_pending = false;
    Micros backoff = 0;
  };

  Direction& At(NodeId from, NodeId to) { return directions_[Index(from, to)]; }
  const Direction& At(NodeId from, NodeId to) const { return directions_[Index(from, to)]; }
  // The stream that `node` knows to be open; 0: none.
  uint64_t& EndOf(NodeId node, NodeId peer) { return ends_[Index(node, peer)]; }
  Pair& PairOf(NodeId a, NodeId b) { return pairs_[Index(std::min(a, b), std::max(a, b))]; }
  size_t Index(NodeId a, NodeId b) const { return (ToInt(a) - 1) * nodes_ + (ToInt(b) - 1); }

  // The other machine with the id of `node`; kNoNode if there is none.
  NodeId RivalOf(NodeId node) const;
  bool Lists(NodeId node, NodeId peer) const;
  // They list each other, and neither direction is cut.
  bool Reach(NodeId a, NodeId b) const;
  bool OfDifferentClusters(NodeId a, NodeId b) const;
  // Tells `asker` who `peer` is, if that is of another cluster, or that it no longer answers.
  void Inquire(NodeId asker, NodeId peer);
  // Rule 21: whether `acceptor` has no stream with a rival of `opener`, or ends it now.
  bool MakeRoom(NodeId opener, NodeId acceptor);
  void Carry(NodeId from, NodeId to, peer::v1::Envelope&& envelope, uint64_t generation);
  // Whether the stream is still open at `to`.
  bool Arrive(NodeId from, NodeId to, uint64_t generation);
  Micros DrawDelay();
  void AttemptSoon(NodeId a, NodeId b);
  void Attempt(NodeId a, NodeId b);
  void Connect(NodeId a, NodeId b);
  void NoticeOpenLater(NodeId node, NodeId peer, uint64_t generation);
  // `node` learns that the stream is open, at the latest when the first message arrives.
  void NoticeOpen(NodeId node, NodeId peer, uint64_t generation);
  void NoticeBreakLater(NodeId node, NodeId peer);

  World* world_;
  size_t nodes_;
  std::vector<Direction> directions_;
  std::vector<uint64_t> ends_;
  std::vector<Pair> pairs_;
  NarrowLinks narrow_{world_};
  uint64_t generations_ = 0;
  bool calm_ = false;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_NETWORK_H_
