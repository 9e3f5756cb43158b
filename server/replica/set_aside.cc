// Rule 21: a node whose data has another history than its cluster's is set aside. It keeps the data, and serves
// nothing.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/voters_proto.h"
#include "server/replica/core.h"
#include "server/replica/wire.h"

namespace fila::replica {

// An old copy that is still the only voter has no other history to differ from.
bool Replica::Impl::IsSetAside() const { return metadata_.displaced || (metadata_.may_have_forked && !SoleVoter()); }

// --- Another cluster, or rivals.

void Replica::Impl::On(PeerAnswered& event) {
  const auto peer = peers_.find(event.peer);
  if (peer == peers_.end() || links_.connected(event.peer)) return;
  peer->second.answer = event.silent ? std::nullopt : std::optional(std::move(event));
}

bool Replica::Impl::IsOfOtherCluster(const Peer& peer) const {
  return Formed() && peer.answer && !peer.answer->cluster_id.empty() && peer.answer->cluster_id != metadata_.cluster_id;
}

// Only voters have a say about this node, unless it may have founded its cluster by mistake, after a reinstall.
std::optional<PeerAnswered> Replica::Impl::ClaimOnOwnId(NodeId id) const {
  const bool maybe_reinstalled = SoleVoter() && voters_.committed().index == 0 && !options_.restored;
  if (!peers_.contains(id) || !(voters_.HasId(id) || maybe_reinstalled)) return std::nullopt;
  const Peer& peer = peers_.at(id);
  if (IsRival(id)) {
    return PeerAnswered{.peer = id, .cluster_id = metadata_.cluster_id, .voters = IdsOf(voters_.committed().members)};
  }
  return IsOfOtherCluster(peer) && std::ranges::count(peer.answer->voters, options_.id) > 0 ? peer.answer
                                                                                            : std::nullopt;
}

bool Replica::Impl::MajorityClaimsOwnId() const {
  return std::ranges::any_of(peers_, [this](const auto& one) {
    const std::optional<PeerAnswered> claim = ClaimOnOwnId(one.first);
    if (!claim) return false;
    const auto agrees = [&](NodeId voter) {
      const std::optional<PeerAnswered> other = ClaimOnOwnId(voter);
      return other && other->cluster_id == claim->cluster_id;
    };
    return std::cmp_greater_equal(std::ranges::count_if(claim->voters, agrees), Majority(claim->voters.size()));
  });
}

// Silence changes nothing. Otherwise this node would serve again whenever the others restart.
void Replica::Impl::CheckDisplaced() {
  if (!Formed() || step_.Planted(PlantedBug::kOtherClusterIgnored)) return;
  const bool claimed = MajorityClaimsOwnId();
  if (!metadata_.displaced && !claimed) return;
  bool supported = false;
  bool disputed = false;
  for (const auto& [id, peer] : peers_) {
    // Only an echo shows that the peer has judged this process.
    const bool heard = peer.heartbeat && Reachable(id) && peer.heartbeat->echo_life() == options_.seed;
    supported = supported || (heard && peer.heartbeat->role() != peer::v1::ROLE_BLANK && !peer.heartbeat->set_aside());
    disputed = disputed || ClaimOnOwnId(id) || !(heard || peer.answer);
  }
  const bool displaced = claimed ? !(supported && QuorumConnected()) : disputed && !supported;
  if (std::exchange(metadata_.displaced, displaced) == displaced) return;
  WriteToJournal(WriteMetadata{metadata_});
  if (!displaced) return Trace("set_aside_ended");
  Trace("set_aside reason=\"a majority of the voters has another history\"");
  Resign("set_aside");
}

// --- An older copy of a sole voter. It can commit alone, so its history can leave the cluster's.

// Only a sole voter can commit the CONFIG that follows it, and it writes that down before it tells anybody.
bool Replica::Impl::HasForgottenVoters(const peer::v1::Heartbeat& heartbeat) const {
  return SoleVoter() && voters_.committed().Has(Self()) && !step_.Planted(PlantedBug::kOtherHistoryCounts) &&
         heartbeat.voters().index() > std::max(voters_.committed().index, metadata_.voters.index);
}

void Replica::Impl::AdmitForgottenVoters(NodeId witness, const peer::v1::Heartbeat& heartbeat) {
  Trace(absl::StrCat("old_copy witness=", ToInt(witness), " configuration=", voters_.committed().index,
                     " had_configuration=", heartbeat.voters().index(), " counted=false"));
  RenewIncarnation();
  LearnVoters(ReadVoters(heartbeat.voters()));
}

// A sole voter's log is of its own epoch. It adopts that of another leader only if that keeps all of its entries.
void Replica::Impl::CheckForked() {
  if (!metadata_.may_have_forked || accepted_.node == options_.id) return;
  metadata_.may_have_forked = false;
  WriteToJournal(WriteMetadata{metadata_});
}

// Until such a peer has heard of the newer voters, its epochs and entries must have no effect here.
bool Replica::Impl::IgnoresAsOutdated(NodeId from, const peer::v1::Envelope& envelope) {
  Peer& peer = peers_.at(from);
  if (!envelope.has_heartbeat() || !Formed() || step_.Planted(PlantedBug::kOtherHistoryCounts)) return peer.outdated;
  const peer::v1::Heartbeat& heartbeat = envelope.heartbeat();
  const Member sender{from, Incarnation{envelope.incarnation()}};
  const Configuration believed = VotersIn(heartbeat, metadata_);
  peer.outdated = believed.index < voters_.committed().index && believed.members == std::vector{sender};
  if (peer.outdated && leader() && leader()->epoch.node == from) LoseLeader("leader_stepped_down");
  return peer.outdated;
}

// Rule 6: in a sound history, the best log of a quorum has everything that is committed.
bool Replica::Impl::LacksCommitted(NodeId id) const {
  if (step_.Planted(PlantedBug::kOtherHistoryCounts)) return false;
  const EpochPromise& promises = candidacy()->promises;
  if (promises.Log(id).last_index < commit_) return true;
  if (const auto hash = log_.HashAt(commit_); commit_ > 0 && hash && !promises.MayBe(commit_, *hash, id)) return true;
  const Promiser& promiser = candidacy()->promisers.at(id);
  const Configuration& voters = voters_.committed();
  if (!promiser.voters_index) return false;
  if (*promiser.voters_index == voters.index) return !promiser.has_voters;
  return promiser.configuration.index != voters.index || promiser.configuration.epoch != voters.epoch;
}

// Then the quorum has an older copy in it that nobody has noticed.
bool Replica::Impl::AwaitsLongerLog(NodeId id) const {
  const EpochPromise& promises = candidacy()->promises;
  return !step_.Planted(PlantedBug::kNomineeIgnoresCommits) && std::ranges::any_of(peers_, [&](const auto& one) {
    const auto& [voter, peer] = one;
    if (!peer.heartbeat || !peer.lineage || peer.heartbeat->set_aside() || promises.Has(voter)) return false;
    return Counts(voter) && !monitor().Suspected(voter, now_.monotonic) &&
           peer.lineage->commit > promises.Log(id).last_index;
  });
}

}  // namespace fila::replica
