// Keeps the loss of disks within what the protocol can survive, while the voters change.
//
// Every configuration that may still matter must keep a quorum of sound disks. If none of its disks is lost, half of
// them may be damaged, because each quorum then still has a sound one. This must hold however the operator's open
// requests end.
#ifndef FILA_TESTS_SIMULATION_ACTORS_DISK_BUDGET_H_
#define FILA_TESTS_SIMULATION_ACTORS_DISK_BUDGET_H_

#include <cstdint>
#include <set>
#include <vector>

#include "tests/simulation/world/world.h"

namespace fila::sim {

enum class Harm : uint8_t { kNone, kDamaged, kLost };

// Not thread-safe.
class DiskBudget {
 public:
  explicit DiskBudget(World* world) : world_(world) {}

  // Whether the cluster survives if this happens to the node's disk too.
  bool Allows(NodeId node, Harm harm) const;
  // Notes a request that the operator is about to make. Returns false, and notes nothing, if it is too risky.
  bool Open(const storage::v1::ChangeMember& change);
  // The request can have no further effect.
  void Close(const storage::v1::ChangeMember& change);
  // Whether the node is a voter, or may become one without a new request.
  bool MayVote(NodeId node) const;

 private:
  // `harms` is by id.
  bool Survives(const Configuration& voters, const std::vector<Harm>& harms) const;

  World* world_;
  std::multiset<NodeId> adding_;
  std::multiset<NodeId> removing_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_DISK_BUDGET_H_
