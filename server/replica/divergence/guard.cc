#include "server/replica/divergence/guard.h"

#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/common/consensus/voters_proto.h"

namespace fila::replica {
namespace {

constexpr uint64_t kNotWrittenYet = std::numeric_limits<uint64_t>::max();

bool IsAnyRival(PeerVerdict verdict) {
  return verdict == PeerVerdict::kRival || verdict == PeerVerdict::kRivalByItsWord;
}

}  // namespace

const DivergenceGuard::PeerFile& DivergenceGuard::FileOf(NodeId peer) const {
  static const PeerFile& empty = *new PeerFile;
  const auto file = files_.find(peer);
  return file == files_.end() ? empty : file->second;
}

// Each heartbeat is judged anew, so a peer that gets the right disk is believed at once.
GuardActions DivergenceGuard::Judge(Member sender, const peer::v1::Heartbeat& heartbeat) {
  GuardActions actions;
  if (renewing()) return actions;
  std::optional<Lineage> lineage = DecodeLineage(heartbeat.lineage());
  const HeartbeatEvidence evidence = EvidenceIn(sender, heartbeat, lineage);
  switch (JudgeOwnDisk(evidence)) {
    case DiskVerdict::kSound:
      break;
    case DiskVerdict::kOlderCopy: {
      const DiskClaim claim = UnmetClaim(heartbeat).value();
      node_.step.Trace(absl::StrCat("old_copy witness=", ToInt(sender.id), " promised=", ToString(vouched_.promised),
                                    " had_promised=", ToString(claim.promised), " last_index=", vouched_.last_index,
                                    " had_last_index=", claim.last_index, " counted=false"));
      RenewIncarnation();
      break;
    }
    case DiskVerdict::kOlderCopyOfSoleVoter:
      FILA_INVARIANT(SoleVoter(), "only a sole voter knows of every change to the voters");
      node_.step.Trace(absl::StrCat("old_copy witness=", ToInt(sender.id),
                                    " configuration=", node_.voters.committed().index,
                                    " had_configuration=", heartbeat.voters().index(), " counted=false"));
      RenewIncarnation();
      actions.learn_voters = ReadVoters(heartbeat.voters());
      break;
  }
  actions.give_up_vote = renewing();

  PeerFile& file = files_[sender.id];
  const PeerVerdict before = std::exchange(file.verdict, JudgePeer(evidence));
  if (file.verdict != PeerVerdict::kSameHistory) actions.stop_following = sender.id;
  if (!IsAnyRival(file.verdict)) {
    file.rival_heartbeat.reset();
    if (file.verdict == PeerVerdict::kSameHistory) file.lineage = std::move(lineage);
    return actions;
  }
  file.rival_heartbeat = heartbeat;
  file.lineage.reset();
  actions.forget_reports_of = sender.id;
  if (IsAnyRival(before)) return actions;
  node_.step.Trace(absl::StrCat("peer_has_other_history node=", ToInt(sender.id)));
  actions.announce_rival = true;
  actions.add_entry = !evidence.logs_parted;
  return actions;
}

bool DivergenceGuard::Ignores(NodeId peer) const {
  const PeerVerdict verdict = FileOf(peer).verdict;
  return verdict == PeerVerdict::kOutdated || IsAnyRival(verdict);
}

bool DivergenceGuard::MayUse(NodeId from, const peer::v1::Envelope& envelope) const {
  if (renewing()) return false;
  const bool counts = envelope.has_prevote() || envelope.has_promise_request() || envelope.has_promise() ||
                      envelope.has_sync() || envelope.has_state_offer() || envelope.has_prepare();
  return !counts || FileOf(from).verdict == PeerVerdict::kSameHistory;
}

void DivergenceGuard::AddTo(NodeId to, peer::v1::Heartbeat* heartbeat) const {
  heartbeat->set_set_aside(set_aside());
  heartbeat->set_cuts(node_.metadata.cuts);
  heartbeat->set_old_copy(node_.metadata.WasOldCopy() && !node_.voters.IsMember(Self().id, Self().incarnation));
  heartbeat->set_lineage(EncodeLineage(OwnLineage()));
  if (!node_.voters.HasId(Self().id)) {
    for (const Member& voter : node_.voters.committed().members) {
      if (renewing() || FileOf(voter.id).verdict == PeerVerdict::kUnheard) heartbeat->add_unheard(ToInt(voter.id));
    }
  }
  // If a rival by its word heard this too, the two would keep each other rivals for ever.
  const PeerFile& file = FileOf(to);
  if (file.verdict == PeerVerdict::kRival) heartbeat->set_refused_life(file.rival_heartbeat.value().life());
}

void DivergenceGuard::OnAnswer(PeerAnswered answer) {
  if (!node_.peers.contains(answer.peer) || node_.links.connected(answer.peer)) return;
  PeerFile& file = files_[answer.peer];
  file.answer = answer.silent ? std::nullopt : std::optional(std::move(answer));
}

bool DivergenceGuard::OnHashDiffers(NodeId peer) {
  FILA_INVARIANT(Leads(node_.role), "only a leader's log is the measure of the others");
  return !std::exchange(files_[peer].hash_differs, true);
}

// With a new incarnation, the disk counts as wiped (rule 14).
void DivergenceGuard::RenewIncarnation() {
  FILA_INVARIANT(!renewing(), "an incarnation is synced before the next is made");
  Metadata& metadata = node_.metadata;
  // A sole voter commits alone, so its older copy may have confirmed tasks that the cluster lacks.
  if (SoleVoter() && !node_.step.Planted(PlantedBug::kOtherHistoryCounts)) metadata.may_have_forked = true;
  metadata.first_incarnation = metadata.JournalIncarnation();
  // The time differs even if this process was taken back.
  const auto time = static_cast<uint64_t>(absl::ToUnixNanos(node_.step.now.wall));
  metadata.incarnation = Incarnation{(node_.step.options.seed ^ time) | 1};
  renewal_position_ = kNotWrittenYet;
}

void DivergenceGuard::OnRenewalWritten(uint64_t position) {
  FILA_INVARIANT(renewal_position_ == kNotWrittenYet, "a new incarnation is written once");
  renewal_position_ = position;
}

// After a crash before this, the disk has its old incarnation, and the others remind it again.
bool DivergenceGuard::FinishRenewal() {
  FILA_INVARIANT(renewal_position_ != kNotWrittenYet, "a new incarnation is written in the step that makes it");
  if (!renewal_position_ || node_.disk.synced_position() < *renewal_position_) return false;
  renewal_position_.reset();
  return true;
}

// A serving majority vouches for this disk. Without one, a witness that this node has doubted counts again.
std::vector<NodeId> DivergenceGuard::ReviewRivals() {
  std::vector<NodeId> rivals;
  if (InService() && !node_.step.Planted(PlantedBug::kOneWitnessSuffices)) {
    vouched_ = OwnDisk();
    return rivals;
  }
  for (const auto& [id, file] : files_) {
    if (IsRival(id)) rivals.push_back(id);
  }
  return rivals;
}

GuardActions DivergenceGuard::JudgeAgain(NodeId rival) {
  FILA_INVARIANT(WasRival(rival), "only a rival's heartbeat is kept");
  const peer::v1::Heartbeat heartbeat = FileOf(rival).rival_heartbeat.value();  // a copy, because Judge may drop it
  return Judge({rival, node_.links.disk(rival)}, heartbeat);
}

GuardActions DivergenceGuard::CheckMajority(bool quorum_connected) {
  Metadata& metadata = node_.metadata;
  FILA_INVARIANT(!metadata.displaced || !Leads(node_.role), "a node that is set aside does not lead");
  if (!Formed() || node_.step.Planted(PlantedBug::kOtherClusterIgnored)) return {};
  const bool displaced = IsDisplaced(EvidenceOfPeers(quorum_connected));
  if (std::exchange(metadata.displaced, displaced) == displaced) return {};
  if (displaced) {
    node_.step.Trace("set_aside reason=\"a majority of the voters has another history\"");
  } else {
    node_.step.Trace("set_aside_ended");
  }
  return {.write_metadata = true, .resign = displaced};
}

// A sole voter's log is of its own epoch. It adopts that of another leader only if that keeps all of its entries.
GuardActions DivergenceGuard::CheckFork() {
  if (!node_.metadata.may_have_forked || node_.accepted.node == Self().id) return {};
  node_.metadata.may_have_forked = false;
  return {.write_metadata = true};
}

// An older copy that is still the only voter has no other history to differ from.
bool DivergenceGuard::set_aside() const {
  return node_.metadata.displaced || (node_.metadata.may_have_forked && !SoleVoter());
}

PeerHistory DivergenceGuard::HistoryOf(NodeId peer) const {
  const PeerFile& file = FileOf(peer);
  const bool rival = IsRival(peer);
  // While a leader can be elected, it decides about entries in doubt. Otherwise either log may have confirmed ones.
  const bool forked =
      file.lineage && node_.links.Reachable(peer) && TooFewVotersLeft() && NeitherCovers(OwnLineage(), *file.lineage);
  return {.rival = rival,
          .rival_set_aside = rival && file.rival_heartbeat.value().set_aside(),
          .other_cluster = IsOfOtherCluster(peer),
          .differs = HasOtherHistory(peer) || forked,
          .opponent = SideOf(peer).has_value()};
}

}  // namespace fila::replica
