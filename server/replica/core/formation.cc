// Rule 0a: blank nodes form a cluster, once.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/voters_proto.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

std::string Replica::Impl::WhyNoFormation() const {
  for (const auto& [id, peer] : peers_) {
    const bool formed = Reachable(id) && peer.heartbeat && peer.heartbeat->role() != peer::v1::ROLE_BLANK;
    if (!options_.awaits_restore || !formed || peer.heartbeat->leader() != 0) continue;
    if (Incarnation{peer.heartbeat->admitted()} == metadata_.incarnation) continue;  // its FORM is on the way
    return absl::StrCat(
        "the restore waits for node ", ToInt(id),
        ", which has the data of a cluster without a leader. If that cluster is to go on, start its other nodes, and "
        "this one joins it. To replace it with the backup, follow \"The majority is lost\" in the manual");
  }
  for (const auto& [id, peer] : peers_) {
    if (!peer.heartbeat || peer.heartbeat->role() != peer::v1::ROLE_BLANK) continue;
    std::vector<NodeId> listed;
    for (const uint32_t other : peer.heartbeat->listed()) listed.push_back(NodeId{other});
    if (listed == options_.members) continue;
    return absl::StrCat("node ", ToInt(id), " lists nodes ", JoinIds(listed), ", but node ", ToInt(options_.id),
                        " lists ", JoinIds(options_.members),
                        ": to form a new cluster, give all nodes the same `peers`");
  }
  const bool all_blank = std::ranges::all_of(peers_, [](const auto& peer) {
    return peer.second.heartbeat && peer.second.heartbeat->role() == peer::v1::ROLE_BLANK;
  });
  if (!all_blank || options_.members.size() % 2 == 1) return "";
  return absl::StrCat("`peers` has ", options_.members.size(), " nodes, but a new cluster needs an odd number");
}

// The highest id forms the cluster once all configured nodes, itself included, have said that they are blank.
void Replica::Impl::FormIfAllBlank() {
  if (Formed()) return;
  const std::string problem = WhyNoFormation();
  if (std::exchange(formation_problem_, problem) != problem && !problem.empty()) {
    Trace(absl::StrCat("formation_waits reason=\"", problem, "\""));
  }
  if (!problem.empty() || options_.id != options_.members.back()) return;
  std::vector<Member> members;
  for (NodeId id : options_.members) {
    if (id == options_.id) {
      members.push_back({id, metadata_.incarnation});
      continue;
    }
    const Peer& peer = peers_.at(id);
    // It must know this process. An old heartbeat may have come by a detour, and the node may have a cluster by now.
    const bool blank = links_.connected(id) && peer.heartbeat && peer.heartbeat->role() == peer::v1::ROLE_BLANK &&
                       peer.heartbeat->echo_life() == options_.seed;
    if (!blank) return;
    members.push_back({id, links_.disk(id)});
  }
  JoinCluster(options_.new_cluster_id, std::move(members));
  Trace(absl::StrCat("cluster_formed cluster_id=", metadata_.cluster_id, " nodes=", metadata_.members.size()));
}

void Replica::Impl::OnForm(NodeId from, const peer::v1::Form& form) {
  if (Formed() || form.cluster_id().empty() || form.members().empty()) return;
  std::vector<Member> members;
  for (const auto& member : form.members()) {
    members.push_back({NodeId{member.node_id()}, Incarnation{member.incarnation()}});
  }
  // A cluster without a leader may be the one that the backup is to replace. A new disk can't help it anyway.
  const auto& heartbeat = peers_.at(from).heartbeat;
  const bool led = heartbeat && heartbeat->leader() != 0;
  const bool waits = options_.awaits_restore && !step_.Planted(PlantedBug::kRestoreJoinsAnyCluster);
  if (waits && !led && std::ranges::count(members, Self()) == 0) return;
  JoinCluster(form.cluster_id(), std::move(members));
  // The founders may no longer be the voters.
  if (heartbeat) LearnVoters(ReadVoters(heartbeat->voters()));
  if (SelfIsMember()) return Trace(absl::StrCat("cluster_joined cluster_id=", metadata_.cluster_id));
  // It copies the log but counts in no quorum. If the cluster has another incarnation of this node, its disk was wiped.
  Trace(absl::StrCat(voters_.HasId(options_.id) ? "wiped_node" : "node_joining", " cluster_id=", metadata_.cluster_id,
                     " counted=false"));
}

void Replica::Impl::JoinCluster(std::string cluster_id, std::vector<Member> members) {
  metadata_.cluster_id = std::move(cluster_id);
  metadata_.members = std::move(members);
  log_ = Log(FormationHashOf(metadata_), FormationOf(metadata_));
  voters_.Learn(FormationOf(metadata_));
  election_not_before_ =
      now_.monotonic + (options_.members.size() == 1 ? absl::ZeroDuration() : options_.heartbeat_interval);
  WriteToJournal(WriteMetadata{metadata_});
}

}  // namespace fila::replica
