// An impatient operator who grows and shrinks the cluster during the faults (rule 20), and checks the answers.
//
// It does not wait for one request before the next, and often asks before all lists are up to date. A removed node
// keeps running or goes away. It may return later, with its old disk or an empty one. Copies of its requests
// arrive late. For a newcomer, it either restarts the others with new lists or introduces it to them (rule 22).
#ifndef FILA_TESTS_SIMULATION_ACTORS_RESIZER_H_
#define FILA_TESTS_SIMULATION_ACTORS_RESIZER_H_

#include <cstddef>
#include <set>
#include <vector>

#include "tests/simulation/actors/disk_budget.h"
#include "tests/simulation/actors/nemesis.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// Does nothing in a world with fixed voters. Not thread-safe.
class Resizer {
 public:
  // All must outlive the resizer. From here on, only the founders can start.
  Resizer(World* world, DiskBudget* budget, Nemesis* nemesis);

  void Start();
  // Makes no more requests. Removed nodes that have gone stay away; all others will list each other.
  void Finish();
  // A node is gone, but will return unless its removal is confirmed.
  bool MissesNode() const { return !dead_.empty(); }

 private:
  void ActLater();
  void Act();
  // Chooses the next node to add or remove.
  void Plan();
  void Ask(const storage::v1::ChangeMember& change);
  void Introduce(const Node& node);
  // Repeats an earlier request that would change the voters now.
  void SendLateCopy();
  void CheckNotLate(const storage::v1::ChangeMember& change, LogIndex made) const;
  void OnAnswer(const storage::v1::ChangeMember& change, const CallOutcome& outcome);
  void OnRemoved(Node* node);
  void BringIn(Node* node);
  // From their next starts, all nodes list those that are needed, and some of the others.
  void DrawLists();
  void DrawList(Node* node);
  bool ListIsOutdated(const Node& node) const;
  bool IsNeeded(const Node& node) const { return !node.gone() || dead_.contains(node.id()); }

  const ResizeProfile& profile() const { return world_->profile().resize; }
  const Configuration& voters() const { return world_->checks().voters(); }
  Random& random() { return world_->random(); }

  World* world_;
  DiskBudget* budget_;
  Nemesis* nemesis_;
  size_t wanted_voters_ = 0;
  storage::v1::ChangeMember plan_;
  std::vector<storage::v1::ChangeMember> confirmed_;
  std::set<NodeId> dead_;  // gone, but their removal is not confirmed
  bool finished_ = false;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_RESIZER_H_
