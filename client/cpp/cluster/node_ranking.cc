#include "client/cpp/cluster/node_ranking.h"

#include <algorithm>
#include <tuple>

#include "client/cpp/cluster/roster.h"

namespace fila::client {
namespace {

// A cluster that misses a voter may have been replaced by a restored one. Short, because mostly a machine is just down.
constexpr absl::Duration kGlance = absl::Milliseconds(100);

Roster RosterOf(const v1::GetClusterStatusResponse& answer) {
  Roster roster(answer.cluster_id());
  roster.Learn(answer);
  return roster;
}

// Whether `one` is from a voter whose cluster may have lost the node of `other` to a reinstall.
bool Suspects(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  const Roster roster = RosterOf(one);
  return roster.Votes(one.node_id()) && roster.MayBeReinstall(other);
}

auto Standing(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  return std::tuple(Suspects(one, other), one.leader_id() != 0, IsConclusive(one), one.restored());
}

}  // namespace

bool IsConclusive(const v1::GetClusterStatusResponse& answer) {
  return !answer.set_aside() && answer.leader_id() != 0 && answer.members_size() > 1;
}

absl::Duration ComparisonWaitAfter(const v1::GetClusterStatusResponse& answer) {
  if (!IsConclusive(answer)) return kComparisonWait;
  return std::ranges::all_of(answer.members(), &v1::Member::reachable) ? absl::ZeroDuration() : kGlance;
}

bool LeadsAlone(const v1::GetClusterStatusResponse& answer) {
  return answer.members_size() == 1 && answer.leader_id() == answer.node_id();
}

bool Outranks(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  if (one.set_aside() != other.set_aside()) return other.set_aside();
  if (one.cluster_id() == other.cluster_id()) return RosterOf(one).IsOutdated(other);
  if (one.cluster_id().empty() || other.cluster_id().empty()) return other.cluster_id().empty();
  return Standing(one, other) > Standing(other, one);
}

bool Overrules(const v1::GetClusterStatusResponse& one, const v1::GetClusterStatusResponse& other) {
  return Outranks(one, other) && (other.set_aside() || one.cluster_id() != other.cluster_id() || LeadsAlone(other));
}

}  // namespace fila::client
