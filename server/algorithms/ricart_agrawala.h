// Mutual exclusion by messages: Ricart & Agrawala, "An Optimal Algorithm for Mutual Exclusion in Computer Networks",
// CACM 1981. Optionally with Carvalho & Roucairol, "On Mutual Exclusion in Computer Networks", CACM 1983, where a
// permission stays with the node that has it until its giver wants to enter.
//
// A node that wants to enter the section asks every other node, and enters when all have replied. A node that is
// inside, or has the older request, replies when it leaves. Requests are ordered by Lamport time, then by id.
//
// The papers assume that no node fails. This version differs in three ways. It does not wait for peers that are down,
// if a majority has replied. Permissions end with the epoch. A peer's restart voids the permissions it gave and its
// requests, because the new process knows nothing of them and its Lamport clock starts again.
//
// So two nodes may be inside at once, if one took the other for dead. The section only decides whose batch comes next.
// The promises of the epoch (epoch_promise.h) keep the data correct in any case.
#ifndef FILA_SERVER_ALGORITHMS_RICART_AGRAWALA_H_
#define FILA_SERVER_ALGORITHMS_RICART_AGRAWALA_H_

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/cluster/ids.h"

namespace fila {

// A request for the section. The smaller one goes first.
struct SectionRequest {
  uint64_t lamport = 0;
  NodeId id = kNoNode;

  friend auto operator<=>(const SectionRequest&, const SectionRequest&) = default;
};

// One node's part, in one epoch at a time. Not thread-safe.
// Invariant: if two nodes are inside, one of them did not wait for the other's reply.
class RicartAgrawala {
 public:
  enum class Permissions {
    kPerRequest,  // 1981: ask each time
    kKept,        // 1983: keep it until its giver asks
  };
  enum class Phase { kIdle, kWanted, kHeld };
  // How to answer a peer's request.
  enum class Answer {
    kReply,
    kReplyAndAskAgain,  // the reply gave away the peer's permission, so ask for that again
    kDefer,             // reply when this node leaves the section
    kDeferred,          // a repeat of a deferred request: do nothing
  };

  RicartAgrawala(NodeId self, std::vector<NodeId> peers, Permissions permissions)
      : self_(self), peers_(std::move(peers)), permissions_kind_(permissions) {}

  // This node lacks the new peer's permission until it asks for it, or a new epoch begins.
  void AddPeer(NodeId peer) { peers_.push_back(peer); }

  // Starts a new epoch and forgets everything. With kKept, its leader `owner` starts with all permissions: promising or
  // following an epoch gives the permission to its leader.
  void Begin(NodeId owner);

  // Asks for the section. Only while idle. `lamport` is the time of the request.
  void Want(uint64_t lamport);
  // The peers whose permission is missing. Repeat REQUEST_CS to them until they reply.
  std::vector<NodeId> Missing() const;
  Answer OnRequest(NodeId from, uint64_t lamport);
  // `lamport` is the time of the request that the reply answers. Replies to other requests are ignored.
  void OnReply(NodeId from, uint64_t lamport);
  // Enters if every peer has given permission, except those in `suspected`, and at least `quorum` nodes have, including
  // this one. Returns whether it entered.
  bool TryEnter(const std::set<NodeId>& suspected, size_t quorum);
  // Leaves the section. Returns the deferred requests, which must be answered now.
  std::vector<SectionRequest> Release();

  // `peer` has a new process. Forgets the permission and the request of the old one.
  void Forget(NodeId peer);

  Phase phase() const { return phase_; }
  bool held() const { return phase_ == Phase::kHeld; }
  Permissions permissions() const { return permissions_kind_; }
  const SectionRequest& request() const { return ours_; }  // the latest
  bool HasDeferred() const { return !deferred_.empty(); }
  // The peers that it did not wait for when it entered.
  const std::vector<NodeId>& entered_without() const { return entered_without_; }

 private:
  NodeId self_;
  std::vector<NodeId> peers_;
  Permissions permissions_kind_;
  Phase phase_ = Phase::kIdle;
  SectionRequest ours_;
  std::set<NodeId> permitted_;
  std::map<NodeId, uint64_t> deferred_;  // by asker: Lamport time of the request
  std::vector<NodeId> entered_without_;
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_RICART_AGRAWALA_H_
