// How the guard turns what a node knows into the plain evidence of verdicts.h. Nothing here changes any state.
#include <algorithm>
#include <utility>

#include "server/common/consensus/disk_claim_proto.h"
#include "server/replica/divergence/disk_claims.h"
#include "server/replica/divergence/guard.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

Lineage DivergenceGuard::OwnLineage() const {
  Lineage lineage = node_.log.lineage();
  lineage.accepted = node_.accepted;
  lineage.commit = node_.commit;
  return lineage;
}

DiskClaim DivergenceGuard::OwnDisk() const {
  return {.member = Self(),
          .life = node_.step.options.seed,
          .cuts = node_.metadata.cuts,
          .promised = node_.disk.state().promised,
          .accepted = node_.disk.state().accepted,
          .last_index = node_.disk.state().last_index};
}

bool DivergenceGuard::InService() const {
  const KnownLeader* leader = LeaderOf(node_.role);
  return leader != nullptr && leader->serving && !set_aside() && node_.disk.state().accepted == leader->epoch;
}

// A claim about this disk that it falls short of. Catching up does not undo a rollback, so what another process claimed
// is held against the disk as it was last vouched for.
std::optional<DiskClaim> DivergenceGuard::UnmetClaim(const peer::v1::Heartbeat& heartbeat) const {
  if (node_.step.Planted(PlantedBug::kOldCopyCounts)) return std::nullopt;
  for (const storage::v1::DiskClaim& message : heartbeat.claims()) {
    const DiskClaim claim = ReadClaim(message);
    if (claim.member != Self()) continue;
    if (FallsShortOf(claim.life == node_.step.options.seed ? OwnDisk() : vouched_, claim)) return claim;
  }
  return std::nullopt;
}

bool DivergenceGuard::LogsHaveParted(const std::optional<Lineage>& lineage,
                                     const peer::v1::Heartbeat& heartbeat) const {
  const StepContext& step = node_.step;
  if (step.Planted(PlantedBug::kLineageIgnored) || step.Planted(PlantedBug::kOtherHistoryCounts)) return false;
  if (lineage && Compare(OwnLineage(), *lineage) == Kinship::kTwoHistories) return true;
  // A lineage from a disk of version 0.4.0 can lack its marks.
  const LogIndex end = heartbeat.last_index();
  const bool shared =
      FromWire(heartbeat.accepted()) == node_.accepted || end <= std::min<LogIndex>(node_.commit, heartbeat.commit());
  return shared && end > 0 && node_.log.Contradicts(end, heartbeat.last_hash());
}

HeartbeatEvidence DivergenceGuard::EvidenceIn(Member sender, const peer::v1::Heartbeat& heartbeat,
                                              const std::optional<Lineage>& lineage) const {
  const StepContext& step = node_.step;
  HeartbeatEvidence evidence{
      .logs_parted = LogsHaveParted(lineage, heartbeat),
      .in_service = InService(),
      .peer_has_leader = heartbeat.leader() != 0,
      .peer_set_aside = heartbeat.set_aside(),
      .peer_refuses = heartbeat.refused_life() != 0 && heartbeat.refused_life() == step.options.seed};
  if (Formed() && !step.Planted(PlantedBug::kOtherHistoryCounts)) {
    const Configuration& ours = node_.voters.committed();
    const Configuration theirs = VotersIn(heartbeat, node_.metadata);
    evidence.peer_missed_voters = theirs.index < ours.index && theirs.members == std::vector{sender};
    evidence.self_missed_voters = SoleVoter() && ours.Has(Self()) &&
                                  heartbeat.voters().index() > std::max(ours.index, node_.metadata.voters.index);
  }
  if (const std::optional<DiskClaim> claim = UnmetClaim(heartbeat)) {
    const bool own = claim->life == step.options.seed || step.Planted(PlantedBug::kOneWitnessSuffices);
    evidence.reminder = own ? Reminder::kFromThisProcess : Reminder::kFromAnotherProcess;
  }
  if (step.Planted(PlantedBug::kNoWitnessSuffices) && node_.time.clock().known()) {
    evidence.in_service = true;
    evidence.peer_has_leader = false;
  }
  return evidence;
}

bool DivergenceGuard::IsRival(NodeId peer) const {
  return WasRival(peer) && node_.links.Reachable(peer) &&
         !node_.links.monitor().Suspected(peer, node_.step.now.monotonic);
}

bool DivergenceGuard::IsOfOtherCluster(NodeId peer) const {
  const std::optional<PeerAnswered>& answer = AnswerOf(peer);
  return Formed() && answer && !answer->cluster_id.empty() && answer->cluster_id != node_.metadata.cluster_id;
}

bool DivergenceGuard::HasOtherHistory(NodeId peer) const {
  const bool serving = Leads(node_.role) && LeaderOf(node_.role)->serving;
  return IsRival(peer) || IsOfOtherCluster(peer) ||
         (serving && FileOf(peer).hash_differs && node_.links.Reachable(peer));
}

// Empty unless the peer is an opponent. Only this node's voters have a say, because machines that were removed can be
// used for anything. But a node that has founded its cluster alone may have done so by mistake: after a reinstall, or
// with a backup in place of its lost disk.
std::optional<OtherSide> DivergenceGuard::SideOf(NodeId peer) const {
  const Configuration& voters = node_.voters.committed();
  const bool maybe_reinstalled = SoleVoter() && voters.index == 0;
  if (!voters.HasId(peer) && !maybe_reinstalled) return std::nullopt;
  if (IsRival(peer)) return OtherSide{.cluster_id = node_.metadata.cluster_id, .voters = IdsOf(voters.members)};
  if (!IsOfOtherCluster(peer)) return std::nullopt;
  const PeerAnswered& answer = AnswerOf(peer).value();
  if (std::ranges::count(answer.voters, Self().id) == 0) return std::nullopt;
  return OtherSide{.cluster_id = answer.cluster_id, .voters = answer.voters};
}

MajorityEvidence DivergenceGuard::EvidenceOfPeers(bool quorum_connected) const {
  MajorityEvidence evidence{.displaced = node_.metadata.displaced, .quorum_connected = quorum_connected};
  std::map<NodeId, OtherSide> opponents;
  for (const auto& [id, peer] : node_.peers) {
    if (std::optional<OtherSide> side = SideOf(id)) opponents.emplace(id, *std::move(side));
    // Only an echo shows that the peer has judged this process.
    const auto& heartbeat = peer.heartbeat;
    const bool heard = heartbeat && node_.links.Reachable(id) && heartbeat->echo_life() == node_.step.options.seed;
    if (heard && heartbeat->role() != peer::v1::ROLE_BLANK && !heartbeat->set_aside()) evidence.supported = true;
    if (opponents.contains(id) || (!heard && !AnswerOf(id))) evidence.disputed = true;
  }
  evidence.outvoted = HasMajority(opponents);
  return evidence;
}

bool DivergenceGuard::TooFewVotersLeft() const {
  const Voters& voters = node_.voters;
  const auto may_be_intact = [&](Member voter) {
    if (!voters.Counts(voter)) return false;
    if (voter.id == Self().id) return voter == Self();
    if (!node_.peers.contains(voter.id)) return true;
    if (HasOtherHistory(voter.id)) return false;
    const bool heard = node_.links.Reachable(voter.id) && node_.peers.at(voter.id).heartbeat;
    return !heard || node_.links.disk(voter.id) == voter.incarnation;
  };
  return Formed() && LeaderOf(node_.role) == nullptr &&
         std::cmp_less(std::ranges::count_if(voters.committed().members, may_be_intact), voters.quorum());
}

RecoveryEvidence DivergenceGuard::EvidenceForRecovery() const {
  RecoveryEvidence evidence{.voters = IdsOf(node_.voters.committed().members),
                            .voters_index = node_.voters.committed().index,
                            .logs = {{Self().id, OwnLineage()}},
                            .at_odds = {}};
  if (set_aside()) evidence.at_odds.push_back(Self().id);
  for (const auto& [id, peer] : node_.peers) {
    const bool heard = peer.heartbeat && peer.heartbeat->role() != peer::v1::ROLE_BLANK &&
                       node_.links.monitor().LinkUp(id, node_.step.now.monotonic);
    const std::optional<Lineage>& lineage = LineageOf(id);
    if (heard && lineage && !peer.heartbeat->set_aside()) {
      evidence.logs[id] = *lineage;
    } else if (node_.voters.HasId(id) && (heard || HasOtherHistory(id))) {
      evidence.at_odds.push_back(id);
    }
  }
  return evidence;
}

}  // namespace fila::replica
