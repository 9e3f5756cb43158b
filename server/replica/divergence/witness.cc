#include "server/replica/divergence/witness.h"

#include <algorithm>

#include "server/common/consensus/disk_claim_proto.h"
#include "server/replica/divergence/disk_claims.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

void Witness::Note(NodeId from, const peer::v1::Envelope& envelope, Came came) {
  DiskClaim claim;
  claim.member = {.id = from, .incarnation = Incarnation{envelope.incarnation()}};
  if (envelope.has_heartbeat()) {
    const peer::v1::Heartbeat& heartbeat = envelope.heartbeat();
    if (came == Came::kDirectly) on_stream_[from] = {.life = heartbeat.life(), .cuts = heartbeat.cuts()};
    claim.life = heartbeat.life();
    claim.cuts = heartbeat.cuts();
    claim.promised = FromWire(heartbeat.promised());
    claim.accepted = FromWire(heartbeat.accepted());
    claim.last_index = heartbeat.last_index();
  } else {
    // Other messages don't name their process. But a stream has only one at its other end.
    const auto process = on_stream_.find(from);
    if (came != Came::kDirectly || process == on_stream_.end()) return;
    claim.life = process->second.life;
    claim.cuts = process->second.cuts;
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
  if (std::ranges::any_of(claims_, covers)) return;
  const size_t known = claims_.size();
  if (NoteClaim(claim, &claims_)) has_news_ = true;
  if (claims_.size() == known) return;
  std::erase_if(claims_, [&](const DiskClaim& old) {
    if (old.member.id != from || old.member == claim.member) return false;
    return !voters_.IsMember(from, old.member.incarnation) && !voters_.committed().Has(old.member);
  });
}

void Witness::Remind(NodeId peer, peer::v1::Heartbeat* heartbeat) const {
  for (const DiskClaim& claim : claims_) {
    if (claim.member.id == peer) WriteClaim(claim, heartbeat->add_claims());
  }
}

}  // namespace fila::replica
