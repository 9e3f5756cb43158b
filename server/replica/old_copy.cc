// Rule 14: a node that returns with an older copy of its disk has forgotten what it promised and prepared. Each node
// remembers what the others have claimed, and reminds them. A disk that has less takes a new incarnation, so it counts
// as wiped.
#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/disk_claim_proto.h"
#include "server/replica/core.h"
#include "server/replica/disk_claims.h"
#include "server/replica/wire.h"

namespace fila::replica {

// --- The witness.

void Replica::Impl::NoteClaimIn(NodeId from, const peer::v1::Envelope& envelope, Came came) {
  Peer& peer = peers_.at(from);
  DiskClaim claim;
  claim.member = {.id = from, .incarnation = Incarnation{envelope.incarnation()}};
  if (envelope.has_heartbeat()) {
    const peer::v1::Heartbeat& heartbeat = envelope.heartbeat();
    if (came == Came::kDirectly) peer.on_stream = PeerProcess{.life = heartbeat.life(), .cuts = heartbeat.cuts()};
    claim.life = heartbeat.life();
    claim.cuts = heartbeat.cuts();
    claim.promised = FromWire(heartbeat.promised());
    claim.accepted = FromWire(heartbeat.accepted());
    claim.last_index = heartbeat.last_index();
  } else {
    // Other messages don't name their process. But a stream has only one at its other end.
    if (came != Came::kDirectly || !peer.on_stream) return;
    claim.life = peer.on_stream->life;
    claim.cuts = peer.on_stream->cuts;
    if (envelope.has_prepare_ok()) {
      claim.promised = claim.accepted = FromWire(envelope.prepare_ok().epoch());
      claim.last_index = envelope.prepare_ok().last_index();
    } else if (envelope.has_promise()) {
      claim.promised = FromWire(envelope.promise().epoch());
    } else if (envelope.has_promise_request()) {
      claim.promised = FromWire(envelope.promise_request().epoch());
    }
  }
  if (claim.promised == Epoch{}) return;
  // A clone of a running node has nothing new to claim, but more than that node started with. If this node repeated the
  // claim, the sound disk would take itself for an older copy.
  const auto covers = [&claim](const DiskClaim& other) {
    return other.member == claim.member && other.cuts == claim.cuts && !FallsShortOf(other, claim);
  };
  if (std::ranges::any_of(metadata_.claims, covers)) return;
  const size_t known = metadata_.claims.size();
  if (NoteClaim(claim, &metadata_.claims)) claims_changed_ = true;
  if (metadata_.claims.size() == known) return;
  std::erase_if(metadata_.claims, [&](const DiskClaim& old) {
    if (old.member.id != from || old.member == claim.member) return false;
    return !voters_.IsMember(from, old.member.incarnation) && !voters_.committed().Has(old.member);
  });
}

void Replica::Impl::AddClaims(NodeId to, peer::v1::Heartbeat* heartbeat) const {
  heartbeat->set_cuts(metadata_.cuts);
  heartbeat->set_old_copy(metadata_.WasOldCopy() && !SelfIsMember());
  for (const DiskClaim& claim : metadata_.claims) {
    if (claim.member.id == to) WriteClaim(claim, heartbeat->add_claims());
  }
}

// --- The node that may have an older copy.

DiskClaim Replica::Impl::OwnDisk() const {
  return {.member = {.id = options_.id, .incarnation = metadata_.incarnation},
          .life = options_.seed,
          .cuts = metadata_.cuts,
          .promised = disk_.state().promised,
          .accepted = disk_.state().accepted,
          .last_index = disk_.state().last_index};
}

bool Replica::Impl::InService() const {
  return ServingLeader() != kNoNode && disk_.state().accepted == leader()->epoch;
}

bool Replica::Impl::TrustsOwnDisk(NodeId from, const peer::v1::Envelope& envelope) const {
  if (renewed_at_position_) return false;
  // With these, the disk would count. So first hear whether their sender knows more about it.
  const bool counts = envelope.has_prevote() || envelope.has_promise_request() || envelope.has_promise() ||
                      envelope.has_sync() || envelope.has_state_offer() || envelope.has_prepare();
  return !counts || peers_.at(from).claims_checked;
}

std::optional<DiskClaim> Replica::Impl::UnmetClaim(const peer::v1::Heartbeat& heartbeat) const {
  if (step_.Planted(PlantedBug::kOldCopyCounts)) return std::nullopt;
  for (const storage::v1::DiskClaim& message : heartbeat.claims()) {
    const DiskClaim claim = ReadClaim(message);
    if (claim.member != Self()) continue;
    // A snapshot of a virtual machine can take this process back, too.
    if (FallsShortOf(claim.life == options_.seed ? OwnDisk() : disk_vouched_, claim)) return claim;
  }
  return std::nullopt;
}

// A claim by another process may be about a copy of this disk that ran elsewhere. Then its witness is outside the
// majority that serves.
bool Replica::Impl::Believes(const peer::v1::Heartbeat& witness, const DiskClaim& claim) const {
  if (claim.life == options_.seed || step_.Planted(PlantedBug::kOneWitnessSuffices)) return true;
  if (step_.Planted(PlantedBug::kNoWitnessSuffices) && time_.clock().known()) return false;
  return InService() ? witness.leader() != 0 : !witness.set_aside();
}

void Replica::Impl::AdmitOldCopy(NodeId witness, const DiskClaim& claim) {
  Trace(absl::StrCat("old_copy witness=", ToInt(witness), " promised=", ToString(disk_vouched_.promised),
                     " had_promised=", ToString(claim.promised), " last_index=", disk_vouched_.last_index,
                     " had_last_index=", claim.last_index, " counted=false"));
  RenewIncarnation();
}

void Replica::Impl::RenewIncarnation() {
  StepDown("old_copy");
  promise_owed_.reset();
  admitted_by_ = 0;
  if (SoleVoter() && !step_.Planted(PlantedBug::kOtherHistoryCounts)) metadata_.may_have_forked = true;
  metadata_.first_incarnation = metadata_.JournalIncarnation();
  // The time differs even if this process was taken back.
  const auto time = static_cast<uint64_t>(absl::ToUnixNanos(now_.wall));
  metadata_.incarnation = Incarnation{(options_.seed ^ time) | 1};
  WriteToJournal(WriteMetadata{metadata_});
  renewed_at_position_ = disk_.last_position();
}

// Rule 0. After a crash before this, the disk has its old incarnation, and the others remind it again.
void Replica::Impl::UseIncarnationWhenSynced() {
  if (!renewed_at_position_ || disk_.synced_position() < *renewed_at_position_) return;
  renewed_at_position_.reset();
  links_.set_own_disk(metadata_.incarnation);
  out_.incarnation = metadata_.incarnation;
}

}  // namespace fila::replica
