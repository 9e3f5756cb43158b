#include "tests/simulation/actors/disk_budget.h"

#include <algorithm>

namespace fila::sim {
namespace {

Harm HarmOf(Node* node) {
  // Until a new disk has a log, the leader may still take it for the one before.
  const bool unknown = node->has_old_disk() && node->disk().durable().accepted() == Epoch{};
  if (node->gone() || node->wiped() || unknown) return Harm::kLost;
  return node->disk().MayBeFaulty() || node->state_damaged() ? Harm::kDamaged : Harm::kNone;
}

}  // namespace

bool DiskBudget::Allows(NodeId node, Harm harm) const {
  std::vector<Harm> harms = {Harm::kNone};
  LogIndex known = 0;  // a sound voter can tell the others of this configuration
  for (const auto& each : world_->nodes()) {
    harms.push_back(std::max(HarmOf(each.get()), each->id() == node ? harm : Harm::kNone));
    if (each->id() == world_->wrong_node()) harms.back() = Harm::kLost;
    if (harms.back() == Harm::kLost || !world_->checks().IsMember(each->who())) continue;
    known = std::max(known, each->disk().durable().metadata().voters.index);
  }
  if (!world_->checks().formed()) {
    Configuration founders;
    for (const Node* each : world_->Present()) founders.members.push_back({each->id(), each->who().incarnation});
    return Survives(founders, harms);
  }
  return std::ranges::all_of(world_->ConfigurationsFrom(known),
                             [&](const Configuration* voters) { return Survives(*voters, harms); });
}

// At worst, the open requests remove only sound nodes, and add only harmed ones.
bool DiskBudget::Survives(const Configuration& voters, const std::vector<Harm>& harms) const {
  size_t sound = 0;
  size_t harmed = 0;
  bool lost = false;
  for (const auto& node : world_->nodes()) {
    const NodeId id = node->id();
    const Harm harm = Replaces(voters, {id, node->who().incarnation}) ? Harm::kLost : harms[ToInt(id)];
    if (harm == Harm::kNone) {
      sound += voters.HasId(id) && !removing_.contains(id) ? 1 : 0;
    } else if (voters.HasId(id) || adding_.contains(id)) {
      ++harmed;
      lost = lost || harm == Harm::kLost;
    }
  }
  return lost ? sound > harmed : sound >= harmed;
}

bool DiskBudget::Open(const storage::v1::ChangeMember& change) {
  (change.remove() ? removing_ : adding_).insert(NodeId{change.node_id()});
  if (Allows(kNoNode, Harm::kNone)) return true;
  Close(change);
  return false;
}

void DiskBudget::Close(const storage::v1::ChangeMember& change) {
  std::multiset<NodeId>& open = change.remove() ? removing_ : adding_;
  open.erase(open.find(NodeId{change.node_id()}));
}

bool DiskBudget::MayVote(NodeId node) const {
  return adding_.contains(node) || std::ranges::any_of(world_->ConfigurationsFrom(world_->checks().voters().index),
                                                       [node](const Configuration* each) { return each->HasId(node); });
}

}  // namespace fila::sim
