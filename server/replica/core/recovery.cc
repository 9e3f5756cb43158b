// Rule 23: when too few voters have their disks, an operator can let the cluster go on with the fullest log.
#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/replica/core/core.h"

namespace fila::replica {

// The call then waits for the new leader, which finds nothing left to do.
bool Replica::Impl::RecoverFor(SubmitCommand& call) {
  if (call.command_class != CommandClass::kReplaceMember || !guard_.TooFewVotersLeft()) return true;
  storage::v1::ReplaceMember wish;
  if (!wish.ParseFromString(call.command) || !wish.recover()) return true;
  RecoveryPlan plan = PlanRecovery(guard_.EvidenceForRecovery());
  if (!voters_.HasId(NodeId{wish.node_id()})) plan.refusal.set_status(storage::v1::CONFIGURATION_STATUS_NOT_MEMBER);
  if (wish.has_seen_index() && wish.seen_index() < voters_.committed().index) {
    plan.refusal.set_status(storage::v1::CONFIGURATION_STATUS_LATE_COPY);
  }
  if (plan.refusal.status() != storage::v1::CONFIGURATION_STATUS_UNSPECIFIED) {
    CallOutcome outcome;
    *outcome.result.mutable_configuration() = std::move(plan.refusal);
    step_.Reply(call.ticket, std::move(outcome));
    return false;
  }
  call.stays = true;
  peer::v1::Envelope envelope;
  envelope.mutable_recover()->set_voters_index(voters_.committed().index);
  if (plan.source == options_.id) {
    OnRecover(envelope.recover());
  } else {
    Send(plan.source, std::move(envelope));
  }
  return true;
}

// Appends a CONFIG in an epoch of its own, and decides it alone. Heartbeats spread it like any other, and by rule 6,
// only a log that has it can win the election.
void Replica::Impl::OnRecover(const peer::v1::Recover& recover) {
  if (recover.voters_index() != voters_.committed().index || decision_position_ || guard_.renewing()) return;
  if (!guard_.TooFewVotersLeft() || PlanRecovery(guard_.EvidenceForRecovery()).source != options_.id) return;
  StepDown("other_voters");
  std::vector<Member> disks = voters_.committed().members;
  for (Member& disk : disks) disk.incarnation = disk.id == options_.id ? metadata_.incarnation : links_.disk(disk.id);
  // A snapshot can tear the last entries. If no peer has them either, they could never be repaired below a CONFIG.
  LogIndex base = std::max({IntactThrough(log_.last_index()), commit_, voters_.committed().index});
  for (const auto& [id, peer] : peers_) {
    const std::optional<Lineage>& lineage = guard_.LineageOf(id);
    if (!peer.heartbeat || !lineage || !Reachable(id) || !Covers(guard_.OwnLineage(), *lineage)) continue;
    base = std::max(base, std::min<LogIndex>(peer.heartbeat->last_index(), LastMaybeConfirmed(*lineage)));
  }
  const Epoch epoch{.round = max_round_ + 1, .node = options_.id};
  guard_.OnRecovered();
  RaisePromise(epoch);
  staging_ = Staging{.epoch = epoch, .base = base, .base_hash = log_.HashAt(base).value_or(0), .entries = {}};
  StageEntryOf(MakeEntry({.index = base + 1,
                          .epoch = epoch,
                          .previous_hash = staging_->base_hash,
                          .kind = EntryKind::kConfig,
                          .cluster_time_us = LastStamp()},
                         EncodeMembers(disks)));
  AdoptStaged();
  StoreVoters(log_.configurations().newest());
  decision_position_ = disk_.last_position();
  Trace(absl::StrCat("cluster_recovered index=", log_.last_index(), " epoch=", ToString(epoch)));
}

}  // namespace fila::replica
