// Rule 21: a peer with another history is a rival. This node ignores its epochs, voters and claims. Each heartbeat
// is judged anew, and no verdict is stored unless it sets this node aside.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/replica/core.h"
#include "server/replica/wire.h"

namespace fila::replica {

Lineage Replica::Impl::OwnLineage() const {
  Lineage lineage = log_.lineage();
  lineage.accepted = accepted_;
  lineage.commit = commit_;
  return lineage;
}

bool Replica::Impl::LogsHaveParted(const Peer& peer, const peer::v1::Heartbeat& heartbeat) const {
  if (step_.Planted(PlantedBug::kLineageIgnored) || step_.Planted(PlantedBug::kOtherHistoryCounts)) return false;
  if (peer.lineage && Compare(OwnLineage(), *peer.lineage) == Kinship::kTwoHistories) return true;
  // A lineage from a disk of version 0.4.0 can lack its marks.
  const LogIndex end = heartbeat.last_index();
  const bool shared =
      FromWire(heartbeat.accepted()) == accepted_ || end <= std::min<LogIndex>(commit_, heartbeat.commit());
  return shared && end > 0 && log_.Contradicts(end, heartbeat.last_hash());
}

void Replica::Impl::Judge(NodeId from, const peer::v1::Heartbeat& heartbeat) {
  if (renewed_at_position_) return;
  Peer& peer = peers_.at(from);
  peer.claims_checked = true;
  peer.lineage = DecodeLineage(heartbeat.lineage());
  if (HasForgottenVoters(heartbeat)) AdmitForgottenVoters(from, heartbeat);
  const std::optional<DiskClaim> claim = UnmetClaim(heartbeat);
  const bool parted = LogsHaveParted(peer, heartbeat);
  const bool refused = parted || (claim && !Believes(heartbeat, *claim));
  if (!refused && (heartbeat.refused_life() == 0 || heartbeat.refused_life() != options_.seed)) {
    if (claim) AdmitOldCopy(from, *claim);
    return peer.rival.reset();
  }
  if (!peer.rival) {
    Trace(absl::StrCat("peer_has_other_history node=", ToInt(from)));
    heartbeat_at_ = now_.monotonic;
    remembered_at_ = absl::InfinitePast();  // a crash must not lose the commit index that shows the difference
    // Only the accused see a claim. One more entry parts the logs, which every voter sees.
    if (Leading() && !parted) leadership()->owes_entry = true;
  }
  peer.rival = Rival{.heartbeat = heartbeat, .refused = refused};
  peer.heartbeat.reset();
  peer.known_commit = 0;  // so it is no source of a task state
  if (leader() && leader()->epoch.node == from) LoseLeader("leader_stepped_down");
}

// A witness that this node has ignored while it served counts again before it helps to elect anybody.
void Replica::Impl::JudgeRivalsAgain() {
  if (InService() && !step_.Planted(PlantedBug::kOneWitnessSuffices)) {
    disk_vouched_ = OwnDisk();
    return;
  }
  for (const auto& [id, peer] : peers_) {
    if (IsRival(id)) Judge(id, peer::v1::Heartbeat(peer.rival->heartbeat));
  }
}

bool Replica::Impl::IsRival(NodeId id) const {
  return peers_.at(id).rival && Reachable(id) && !monitor().Suspected(id, now_.monotonic);
}

bool Replica::Impl::HasOtherHistory(NodeId id) const {
  const Peer& peer = peers_.at(id);
  return IsRival(id) || IsOfOtherCluster(peer) || (Serving() && peer.other_history && Reachable(id));
}

}  // namespace fila::replica
