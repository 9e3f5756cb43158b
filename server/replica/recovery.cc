// Rule 23: when too few voters have their disks, an operator can let the cluster go on with the newest log.
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/replica/core.h"

namespace fila::replica {

bool Replica::Impl::TooFewVotersLeft() const {
  const auto may_be_intact = [this](Member voter) {
    if (!voters_.Counts(voter)) return false;
    if (voter.id == options_.id) return voter == Self();
    if (!peers_.contains(voter.id)) return true;
    if (guard_.HistoryOf(voter.id).differs) return false;
    return !Reachable(voter.id) || !peers_.at(voter.id).heartbeat || links_.disk(voter.id) == voter.incarnation;
  };
  return Formed() && !leader() &&
         std::cmp_less(std::ranges::count_if(voters_.committed().members, may_be_intact), voters_.quorum());
}

Replica::Impl::RecoveryPlan Replica::Impl::PlanRecovery() const {
  const auto refusal = [](storage::v1::ConfigurationStatus status, const std::vector<NodeId>& nodes) {
    RecoveryPlan plan;
    plan.verdict.set_status(status);
    for (const NodeId id : nodes) plan.verdict.add_nodes(ToInt(id));
    return plan;
  };
  std::map<NodeId, Lineage> logs = {{options_.id, guard_.OwnLineage()}};
  std::vector<NodeId> differing;
  if (guard_.set_aside()) differing.push_back(options_.id);
  for (const auto& [id, peer] : peers_) {
    const bool heard =
        peer.heartbeat && peer.heartbeat->role() != peer::v1::ROLE_BLANK && monitor().LinkUp(id, now_.monotonic);
    const std::optional<Lineage>& lineage = guard_.LineageOf(id);
    if (heard && lineage && !peer.heartbeat->set_aside()) {
      logs[id] = *lineage;
    } else if (voters_.HasId(id) && (heard || guard_.HistoryOf(id).differs)) {
      differing.push_back(id);
    }
  }
  if (!differing.empty()) return refusal(storage::v1::CONFIGURATION_STATUS_HISTORIES_DIFFER, differing);
  const std::vector<NodeId> voters = IdsOf(voters_.committed().members);
  std::vector<NodeId> missing = voters;
  std::erase_if(missing, [&logs](NodeId id) { return logs.contains(id); });
  if (!missing.empty()) return refusal(storage::v1::CONFIGURATION_STATUS_VOTERS_MISSING, missing);

  const NodeId source = std::ranges::max(voters, [&logs](NodeId a, NodeId b) { return IsOlder(logs[a], logs[b]); });
  const Lineage& newest = logs[source];
  for (const auto& [id, log] : logs) {
    if (log.commit > newest.last_index || Compare(log, newest) != Kinship::kOneHistory) differing.push_back(id);
  }
  if (!differing.empty()) return refusal(storage::v1::CONFIGURATION_STATUS_HISTORIES_DIFFER, differing);
  if (newest.last_index < std::max<LogIndex>(1, voters_.committed().index)) {
    return refusal(storage::v1::CONFIGURATION_STATUS_NO_LOG, {});
  }
  return {.verdict = {}, .source = source};
}

// The call then waits for the new leader, which finds nothing left to do.
bool Replica::Impl::RecoverFor(SubmitCommand& call) {
  if (call.command_class != CommandClass::kReplaceMember || !TooFewVotersLeft()) return true;
  storage::v1::ReplaceMember wish;
  if (!wish.ParseFromString(call.command) || !wish.recover()) return true;
  RecoveryPlan plan = PlanRecovery();
  if (!voters_.HasId(NodeId{wish.node_id()})) plan.verdict.set_status(storage::v1::CONFIGURATION_STATUS_NOT_MEMBER);
  if (wish.has_seen_index() && wish.seen_index() < voters_.committed().index) {
    plan.verdict.set_status(storage::v1::CONFIGURATION_STATUS_LATE_COPY);
  }
  if (plan.verdict.status() != storage::v1::CONFIGURATION_STATUS_UNSPECIFIED) {
    CallOutcome outcome;
    *outcome.result.mutable_configuration() = std::move(plan.verdict);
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
  if (!TooFewVotersLeft() || PlanRecovery().source != options_.id) return;
  StepDown("other_voters");
  std::vector<Member> disks = voters_.committed().members;
  for (Member& disk : disks) disk.incarnation = disk.id == options_.id ? metadata_.incarnation : links_.disk(disk.id);
  // A snapshot can tear the last entries. If no peer has them either, they could never be repaired below a CONFIG.
  LogIndex base = std::max({IntactThrough(log_.last_index()), commit_, voters_.committed().index});
  for (const auto& [id, peer] : peers_) {
    const std::optional<Lineage>& lineage = guard_.LineageOf(id);
    if (!peer.heartbeat || !lineage || !Reachable(id)) continue;
    const LogIndex shared = lineage->accepted == accepted_ ? peer.heartbeat->last_index() : lineage->commit;
    base = std::max(base, std::min(shared, log_.last_index()));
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
