// What a client knows about its cluster's voters, and which answers it believes.
// The rules are in docs/internals/client-failover.md.
#ifndef FILA_CLIENT_CPP_CLUSTER_ROSTER_H_
#define FILA_CLIENT_CPP_CLUSTER_ROSTER_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "fila/v1/cluster.pb.h"

namespace fila::client {

// A plain value. Invariant: it never goes back to older voters.
class Roster {
 public:
  Roster() = default;
  explicit Roster(std::string cluster_id) : cluster_id_(std::move(cluster_id)) {}

  // Empty until a given server has reported one.
  const std::string& cluster_id() const { return cluster_id_; }
  // The advertised addresses, by id. One that no node has reported yet is empty.
  const std::map<uint32_t, std::string>& voters() const { return voters_; }
  // Whether the members have changed since the cluster was formed.
  bool changed() const { return index_ > 0; }
  bool Votes(uint32_t id) const { return voters_.contains(id); }
  bool HasAddress(const std::string& address) const {
    return std::any_of(voters_.begin(), voters_.end(), [&](const auto& voter) { return voter.second == address; });
  }

  // Whether the node has missed a change that matters. Changes can cancel out, as when a node is added and removed.
  bool IsOutdated(const v1::GetClusterStatusResponse& answer) const {
    const auto& members = answer.members();
    const auto votes = [this](const v1::Member& member) { return Votes(member.node_id()); };
    return answer.configuration_index() < index_ &&
           !(std::cmp_equal(members.size(), voters_.size()) && std::all_of(members.begin(), members.end(), votes));
  }

  // For an answer from another cluster. A former single node forms one if it loses its disk and has no `peers`.
  bool MayBeWipedFounder(const v1::GetClusterStatusResponse& answer) const {
    return changed() && answer.members_size() == 1;
  }

  // For an answer from another cluster: whether its only voter has the id or address of one of our several voters.
  bool Claims(const v1::GetClusterStatusResponse& answer) const {
    if (voters_.size() < 2 || answer.members_size() != 1) return false;
    const v1::Member& only = answer.members(0);
    return Votes(only.node_id()) || (!only.address().empty() && HasAddress(only.address()));
  }

  // For an answer from another cluster.
  bool MayBeReinstall(const v1::GetClusterStatusResponse& answer) const {
    return !answer.restored() && (MayBeWipedFounder(answer) || Claims(answer));
  }

  // Whether a client with so many `given` addresses asks its voters before it follows another cluster's answer.
  bool IsWaryOf(const v1::GetClusterStatusResponse& answer, size_t given) const {
    // A restored single node keeps its clients from its old machines, but not from a cluster that serves.
    const bool serves = answer.leader_id() != 0 && answer.members_size() > 1;
    return MayBeWipedFounder(answer) ||
           (given > 1 && (Claims(answer) || (restored_ && voters_.size() == 1 && !serves)));
  }

  // Whether a voter must then know a leader to keep the client.
  bool NeedsLeaderAgainst(const v1::GetClusterStatusResponse& answer) const {
    return answer.leader_id() != 0 && !MayBeReinstall(answer);
  }

  // Ignores the answer if it is outdated or from another cluster.
  void Learn(const v1::GetClusterStatusResponse& answer) {
    if (answer.cluster_id() != cluster_id_ || IsOutdated(answer)) return;
    restored_ = restored_ || answer.restored();
    index_ = std::max<uint64_t>(index_, answer.configuration_index());
    std::map<uint32_t, std::string> before = std::exchange(voters_, {});
    for (const v1::Member& member : answer.members()) {
      // A node that can't reach a voter may have its old address, or none.
      const std::string& known = before[member.node_id()];
      const bool current = member.reachable() && !member.address().empty();
      voters_[member.node_id()] = current || known.empty() ? member.address() : known;
    }
  }

 private:
  std::string cluster_id_;
  uint64_t index_ = 0;
  bool restored_ = false;
  std::map<uint32_t, std::string> voters_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_ROSTER_H_
