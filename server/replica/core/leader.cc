// The leader proposes entries, checks what its followers report, and commits (rules "Starting to serve", "Prepare" and
// "Commit"). replication/ sends the entries.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "fila/storage/v1/command.pb.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

constexpr absl::Duration kPauseWhileSparing = absl::Milliseconds(50);

}  // namespace

void Replica::Impl::OnPrepareOk(NodeId from, const peer::v1::PrepareOk& ok) {
  if (Leading() && FromWire(ok.epoch()) == leader()->epoch) NotePrepared(from, ok.last_index(), ok.last_hash());
}

// What a peer has prepared only counts if it has the same history as this log. If one of the two no longer has the hash
// in memory, the entry is committed, so it can't differ.
void Replica::Impl::NotePrepared(NodeId from, LogIndex last_index, uint64_t last_hash) {
  if (log_.Contradicts(last_index, last_hash) || last_index > log_.last_index()) {
    if (!guard_.OnHashDiffers(from)) return;
    Trace(absl::StrCat("prepare_ok_refused from=", ToInt(from), " index=", last_index,
                       " epoch=", ToString(leader()->epoch), " reason=\"another history\""));
    return;
  }
  guard_.ForgetHashOf(from);
  leadership()->commit.OnPrepared({from, links_.disk(from)}, last_index);
  replicator_.OnPrepared(from, last_index);
}

void Replica::Impl::OnReject(NodeId from, const peer::v1::Reject& reject) {
  const Epoch promised = FromWire(reject.promised());
  SawEpoch(promised);
  (void)from;
  if (candidacy() && promised > candidacy()->promises.epoch()) return StepDown("higher_promise");
  if (Leading() && promised > leader()->epoch) NoteHigherPromise(promised);
}

// Rule "Bringing the others in step": a node that promised a higher epoch will never follow this one again. If no
// leader appears in the higher epoch, this node nominates itself with a higher round.
void Replica::Impl::NoteHigherPromise(Epoch promised) {
  SawEpoch(promised);
  if (!leadership()->superseded_at) leadership()->superseded_at = now_.monotonic + options_.election_timeout;
}

void Replica::Impl::SendBarrier(int64_t cluster_time_us) {
  const absl::Duration inherited_error = time_.clock().ErrorAt(now_.monotonic);
  const bool goes_back = step_.Planted(PlantedBug::kClusterTimeGoesBack);
  time_.BeginLeading(goes_back ? absl::ToUnixMicros(now_.wall) : std::max(LastStamp(), cluster_time_us));
  storage::v1::Barrier barrier;
  // If the error of this node's estimate is unknown, heartbeat_timeout is the limit.
  const absl::Duration error = std::min(inherited_error, options_.heartbeat_timeout);
  barrier.set_lease_floor_us(time_.NowUs() + absl::ToInt64Microseconds(error));
  // The last leader may still have to release the leases of these entries.
  if (applied_.index < log_.last_index()) leadership()->stalls.OnProposed(log_.last_index(), LastStamp());
  leadership()->barrier = Propose(EntryKind::kBarrier, barrier.SerializeAsString()).index;
}

LogPosition Replica::Impl::Propose(EntryKind kind, std::string body) {
  int64_t stamp = time_.NowUs();
  if (!step_.Planted(PlantedBug::kClusterTimeGoesBack)) stamp = std::max(stamp, LastStamp());
  Entry entry = MakeEntry({.index = log_.last_index() + 1,
                           .epoch = leader()->epoch,
                           .previous_hash = log_.last_hash(),
                           .kind = kind,
                           .cluster_time_us = stamp},
                          std::move(body));
  MarkIfResized(entry);
  leadership()->proposed_at = now_.monotonic;
  leadership()->owes_entry = false;
  leadership()->stalls.OnProposed(entry.header.index, stamp);
  log_.Append(entry);
  WriteToJournal(AppendEntry{.entry = std::move(entry), .commit = commit_});
  return {.index = log_.last_index(), .hash = log_.last_hash()};
}

// Rule "Commands": names the newest apply version that all members know. A member that was never heard may only know
// the oldest.
std::string Replica::Impl::StartBatch() const {
  uint32_t version = ListsAllVoters() ? options_.apply_version : 0;
  for (const auto& [id, peer] : peers_) {
    if (peer.apply_version < version && TakesPart(id)) version = peer.apply_version;
  }
  storage::v1::Batch batch;
  batch.set_apply_version(std::max(version, options_.oldest_apply_version));
  batch.set_rows_max(options_.limits.batch_rows);
  if (space_.low) batch.set_disk(space_.critical ? storage::v1::DISK_LEVEL_CRITICAL : storage::v1::DISK_LEVEL_LOW);
  batch.set_disk(std::max(batch.disk(), LevelOfMajority()));
  batch.set_expire_before_us(leadership()->stalls.ExpireBeforeUs(time_.NowUs()));
  return batch.SerializeAsString();
}

// Rules "Leases" and "Another history": the next batch handles what is due. If no entry is in progress, propose an
// empty batch for it.
void Replica::Impl::ProposeWhenDue() {
  if (!Admitting()) return;
  // Rule "Commands": only the nodes that have heard a member know its version, and only until they restart. So if one
  // is down and no batch has named that version, as in a new or idle cluster, the others would refuse new features.
  const auto is_down = [this](const auto& peer) { return TakesPart(peer.first) && !Reachable(peer.first); };
  const bool owes_version = kept_version_ && *kept_version_ < options_.apply_version &&
                            std::ranges::any_of(peers_, is_down) && *kept_version_ < view().reported_version;
  const bool is_due = next_due_us_ != 0 && time_.NowUs() >= next_due_us_;
  if (!is_due && !leadership()->owes_entry && !owes_version) return;
  if (applied_.index != log_.last_index() || now_.monotonic < due_proposed_at_ + kDueAgainAfter) return;
  // A spared lease stays due, and the disk that has just stalled needs no flood of entries.
  const bool spares = leadership()->stalls.ExpireBeforeUs(time_.NowUs()) != 0;
  due_proposed_at_ = now_.monotonic + (spares ? kPauseWhileSparing : absl::ZeroDuration());
  ProposeBatch(StartBatch());
}

uint32_t Replica::Impl::ReplicasSynced(LogIndex index) const {
  const uint32_t synced = Leading() ? leadership()->commit.PreparedCount(voters_.committed().members, index) : 0;
  return std::max(synced, static_cast<uint32_t>(Quorum()));
}

// Rule "Prepare": when the uncommitted batches allow another one. A paced batch helps only if the leader's own disk is
// idle. It needs room for a full one, so pacing puts no more bytes in flight.
absl::Time Replica::Impl::NextBatchAt() const {
  const Limits& limits = options_.limits;
  const LogIndex uncommitted = log_.last_index() - commit_;
  if (uncommitted < limits.batches_in_flight) return absl::InfinitePast();
  if (!Serving() || uncommitted >= limits.batches_in_flight + limits.paced_batches ||
      SyncedLast() < log_.last_index()) {
    return absl::InfiniteFuture();
  }
  uint64_t bytes = limits.batch_bytes;
  for (LogIndex index = commit_ + 1; index <= log_.last_index(); ++index) bytes += log_.At(index).header.size;
  if (bytes > limits.batches_in_flight * limits.batch_bytes) return absl::InfiniteFuture();
  return leadership()->proposed_at + limits.paced_interval;
}

bool Replica::Impl::WindowOpen() const {
  if (now_.monotonic < NextBatchAt()) return false;
  const LogIndex unsynced = log_.last_index() - SyncedLast();
  if (unsynced >= std::max(options_.limits.entries_unsynced, options_.limits.batches_in_flight)) return false;
  return to_apply_.HasRoom(options_.limits);
}

// Rule "Commit": a quorum of prepares is the decision.
void Replica::Impl::AdvanceCommit() {
  if (!Leading()) return;
  if (const LogIndex decided = Decide(); decided > commit_) {
    replicator_.OnCommitAdvanced(std::exchange(commit_, decided));
    committed_at_ = now_.monotonic;
  }
  if (!Serving() && commit_ >= leadership()->barrier) StartServing();
}

// Rule "Starting to serve".
void Replica::Impl::StartServing() {
  leadership()->leader.serving = true;
  calls_.OnServing(leader()->epoch);
  Trace(
      absl::StrCat("election_win id=", ToInt(options_.id), " epoch=", ToString(leader()->epoch), " commit=", commit_));
  const bool preempted = leadership()->handed_over == peer::v1::HANDOVER_REASON_PREEMPTION;
  if (preempted) preemption_limit_.OnPreemption(options_.id, now_.monotonic);
  for (const auto& [id, peer] : peers_) {
    peer::v1::Envelope envelope;
    ToWire(leader()->epoch, envelope.mutable_leader_announce()->mutable_epoch());
    envelope.mutable_leader_announce()->set_commit(commit_);
    envelope.mutable_leader_announce()->set_preempted(preempted);
    Send(id, std::move(envelope));
  }
  calls_.forwarder().RetryAll();
}

void Replica::Impl::OnSyncRequest(NodeId from, const peer::v1::SyncRequest& request) {
  const Epoch epoch = FromWire(request.epoch());
  if (!Leading() || epoch != leader()->epoch) {
    if (epoch < metadata_.promised) SendReject(from);
    return;
  }
  const bool differs = replicator_.OnSyncRequest(from, request) == Replicator::SyncOutcome::kOtherHistory;
  if (!differs || !guard_.OnHashDiffers(from)) return;
  Trace(
      absl::StrCat("sync_request_refused from=", ToInt(from), " base=", request.base(), " reason=\"another history\""));
}

}  // namespace fila::replica
