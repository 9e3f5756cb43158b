#include "client/credence.h"

#include <utility>

#include "client/roster.h"

namespace fila::client {
namespace {

Roster RosterOf(const v1::GetClusterStatusResponse& answer) {
  Roster roster(answer.cluster_id());
  roster.Learn(answer);
  return roster;
}

// Whether `one` is from a voter whose cluster may have lost the node of `other` to a reinstall.
bool Suspects(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  const Roster roster = RosterOf(one);
  return roster.Votes(one.node_id()) && (roster.MayBeWipedFounder(other) || roster.Claims(other));
}

}  // namespace

bool IsConclusive(const v1::GetClusterStatusResponse& answer) {
  return !answer.set_aside() && answer.leader_id() != 0 && answer.members_size() > 1;
}

bool LeadsAlone(const v1::GetClusterStatusResponse& answer) {
  return answer.members_size() == 1 && answer.leader_id() == answer.node_id();
}

bool Outranks(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  if (one.set_aside() != other.set_aside()) return other.set_aside();
  if (one.cluster_id() == other.cluster_id()) return RosterOf(one).IsOutdated(other);
  if (one.cluster_id().empty() || other.cluster_id().empty()) return other.cluster_id().empty();
  if (Suspects(one, other) != Suspects(other, one)) return Suspects(one, other);
  return std::pair(IsConclusive(one), one.leader_id() != 0) > std::pair(IsConclusive(other), other.leader_id() != 0);
}

bool Overrules(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  return Outranks(one, other) && (other.set_aside() || one.cluster_id() != other.cluster_id() || LeadsAlone(other));
}

}  // namespace fila::client
