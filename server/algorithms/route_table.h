// Chooses the path to each node (rule 19): directly, or through other nodes. This is a distance vector with split
// horizon (Bellman 1958; RFC 2453, section 3.4.3). In its heartbeats, each node says how many hops it needs to reach
// the others, but leaves out those that it reaches through the receiver.
//
// A wrong path only costs messages. TTL and DuplicateWindow end loops while the nodes learn of a change, and a path
// only carries more than heartbeats once it has proved to work.
#ifndef FILA_SERVER_ALGORITHMS_ROUTE_TABLE_H_
#define FILA_SERVER_ALGORITHMS_ROUTE_TABLE_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/cluster/ids.h"

namespace fila {

// Not thread-safe.
class RouteTable {
 public:
  using Distances = std::map<NodeId, uint32_t>;  // in hops, from 1

  struct Way {
    NodeId via = kNoNode;  // the next hop: the target itself, or a relay; kNoNode: there is no path
    uint32_t hops = 0;

    friend bool operator==(const Way&, const Way&) = default;
  };

  // `others`: all nodes except this one.
  explicit RouteTable(const std::vector<NodeId>& others) : others_(others) {}
  void AddPeer(NodeId peer) { others_.push_back(peer); }

  // The most hops that a message can need: through every node.
  uint32_t hops_max() const { return static_cast<uint32_t>(others_.size()); }

  // Notes which nodes `from` reaches. Only used while `from` is a neighbour.
  void Learn(NodeId from, Distances distances) { reported_[from] = std::move(distances); }

  // Chooses the paths again. `neighbours` are the nodes that direct messages reach. Prefers the shortest path; among
  // equals, the current one, then the one through the lowest id. Returns the targets whose path has changed.
  std::vector<NodeId> Choose(const std::set<NodeId>& neighbours);

  // The path chosen last.
  Way To(NodeId target) const;
  // Whether there is a path, and it is not direct.
  bool NeedsRelay(NodeId target) const { return To(target).via != kNoNode && To(target).via != target; }

  // The distances to send to `neighbour`.
  Distances For(NodeId neighbour) const;

 private:
  Way Shortest(NodeId target, const std::set<NodeId>& neighbours) const;

  std::vector<NodeId> others_;
  std::map<NodeId, Distances> reported_;
  std::map<NodeId, Way> ways_;  // no entry: no path
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_ROUTE_TABLE_H_
