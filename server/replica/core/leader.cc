// Rules 9-11 on the leader: two-phase commit, and the flow of entries to each follower.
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

// How long a new commit index waits for the next PREPARE before it is sent alone, to a follower with recent readers.
constexpr absl::Duration kSendCommitAfter = absl::Milliseconds(3);

}  // namespace

void Replica::Impl::OnPrepareOk(NodeId from, const peer::v1::PrepareOk& ok) {
  if (Leading() && FromWire(ok.epoch()) == leader()->epoch) NotePrepared(from, ok.last_index(), ok.last_hash());
}

// What a peer has prepared only counts if it has the same history as this log. If one of the two no longer has the hash
// in memory, the entry is committed, so it can't differ.
void Replica::Impl::NotePrepared(NodeId from, LogIndex last_index, uint64_t last_hash) {
  Peer& peer = peers_.at(from);
  if (log_.Contradicts(last_index, last_hash) || last_index > log_.last_index()) {
    if (!guard_.OnHashDiffers(from)) return;
    Trace(absl::StrCat("prepare_ok_refused from=", ToInt(from), " index=", last_index,
                       " epoch=", ToString(leader()->epoch), " reason=\"another history\""));
    return;
  }
  guard_.ForgetHashOf(from);
  leadership()->commit.OnPrepared({from, links_.disk(from)}, last_index);
  peer.timer.OnPrepared(last_index, now_.monotonic);
  const LogIndex next = last_index + 1;
  if (peer.flow == Flow::kStream) {
    if (next < peer.next && !log_.Has(next)) return;  // so far behind that its bytes can't be counted any more
    uint64_t left = 0;
    for (LogIndex index = next; index < peer.next; ++index) left += log_.At(index).header.size;
    peer.bytes_in_flight = left;
    return;
  }
  if (peer.flow == Flow::kCatchUp && last_index < peer.sync.last_index) return;  // the rest is on its way
  const bool within = log_.last_index() - last_index < options_.limits.window_entries;
  if (within && (next > log_.last_index() || log_.HasBody(next))) {
    peer.flow = Flow::kStream;
    peer.next = next;
    peer.bytes_in_flight = 0;
  }
}

void Replica::Impl::OnReject(NodeId from, const peer::v1::Reject& reject) {
  const Epoch promised = FromWire(reject.promised());
  SawEpoch(promised);
  (void)from;
  if (candidacy() && promised > candidacy()->promises.epoch()) return StepDown("higher_promise");
  if (Leading() && promised > leader()->epoch) NoteHigherPromise(promised);
}

// Rule 8: a node that promised a higher epoch will never follow this one again. If no leader appears in the higher
// epoch, this node nominates itself with a higher round.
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

// Rule 17: names the newest rules that all members know. A member that was never heard may only know the oldest.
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

// Rules 18 and 21: the next batch handles what is due. If no entry is in progress, propose an empty batch for it.
void Replica::Impl::ProposeWhenDue() {
  if (!Admitting()) return;
  if (!leadership()->owes_entry && (next_due_us_ == 0 || time_.NowUs() < next_due_us_)) return;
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

// Rule 10: when the uncommitted batches allow another one. A paced batch helps only if the leader's own disk is idle.
// It needs room for a full one, so pacing puts no more bytes in flight.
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

// Rule 11: a quorum of prepares is the decision.
void Replica::Impl::AdvanceCommit() {
  if (!Leading()) return;
  if (const LogIndex decided = Decide(); decided > commit_) {
    for (auto& [id, peer] : peers_) {
      if (peer.sent_commit >= commit_) peer.lacks_commit_since = now_.monotonic;
    }
    commit_ = decided;
    committed_at_ = now_.monotonic;
  }
  if (!Serving() && commit_ >= leadership()->barrier) StartServing();
}

// Rule 9.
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
  Peer& peer = peers_.at(from);
  // Rule 24: a heartbeat can pass a SYNC, and then the peer asks for what is on its way. And if its PREPARE_OK for that
  // SYNC has started the stream, so is what follows. A peer that is ignored wrongly asks again.
  const bool just_sent = now_.monotonic < peer.sync.at + options_.prepare_timeout;
  if (peer.flow == Flow::kCatchUp && just_sent && request.base() == peer.sync.base) return;
  const LogIndex synced = std::exchange(peer.sync, {}).last_index;
  if (peer.flow == Flow::kStream && synced != 0 && request.base() == synced) return;
  if (FromWire(request.accepted()) == epoch && log_.HashAt(request.base()) == request.base_hash() &&
      log_.last_index() - request.base() < options_.limits.window_entries &&
      (request.base() == log_.last_index() || log_.HasBody(request.base() + 1))) {
    peer.flow = Flow::kStream;
    peer.next = request.base() + 1;
    peer.bytes_in_flight = 0;
    peer.sent_commit = 0;
    return;
  }
  ServeSync(from, request.stage_base(), request.base(), request.base_hash());
}

void Replica::Impl::ServeSync(NodeId to, LogIndex stage_base, LogIndex base, uint64_t base_hash) {
  Peer& peer = peers_.at(to);
  peer.flow = Flow::kCatchUp;
  if (base > log_.last_index()) return;
  const std::optional<uint64_t> own = log_.HashAt(base);
  if (own && *own != base_hash) {
    if (!guard_.OnHashDiffers(to)) return;
    Trace(absl::StrCat("sync_request_refused from=", ToInt(to), " base=", base, " reason=\"another history\""));
    return;
  }
  if (base == log_.last_index() || log_.HasBody(base + 1)) {
    peer.read.reset();
    return SendSyncParts(to, stage_base, base_hash, EntriesInMemory(base + 1, options_.limits.sync_bytes_per_request));
  }
  const PendingRead wanted{.purpose = PendingRead::Purpose::kSync,
                           .peer = to,
                           .epoch = leader()->epoch,
                           .from = base + 1,
                           .base_hash = base_hash,
                           .stage_base = stage_base};
  if (peer.read && reads_.IsPending(*peer.read, wanted)) return;  // a repeat, because the disk is slow
  peer.read = RequestRead(wanted, log_.last_index(), options_.limits.sync_bytes_per_request);
}

std::vector<Entry> Replica::Impl::EntriesInMemory(LogIndex from, uint64_t bytes_max) const {
  std::vector<Entry> entries;
  uint64_t bytes = 0;
  for (LogIndex index = from; index <= log_.last_index() && log_.HasBody(index); ++index) {
    const Log::Slot& slot = log_.At(index);
    bytes += slot.body->size();
    if (!entries.empty() && bytes > bytes_max) break;
    entries.push_back({slot.header, slot.body});
  }
  return entries;
}

void Replica::Impl::SendSyncParts(NodeId to, LogIndex stage_base, uint64_t base_hash,
                                  const std::vector<Entry>& entries) {
  size_t next = 0;
  uint64_t all_bytes = 0;
  LogIndex base = entries.empty() ? log_.last_index() : entries.front().header.index - 1;
  do {
    peer::v1::Envelope envelope;
    peer::v1::Sync& part = *envelope.mutable_sync();
    ToWire(leader()->epoch, part.mutable_epoch());
    part.set_base(base);
    part.set_base_hash(base_hash);
    part.set_stage_base(stage_base);
    part.set_adopted_last_index(leadership()->adopted_last_index);
    part.set_commit(commit_);
    uint64_t bytes = 0;
    for (;
         next < entries.size() && (bytes == 0 || bytes + entries[next].header.size <= options_.limits.sync_part_bytes);
         ++next) {
      ToWire(entries[next].header, *entries[next].body, part.add_entries());
      bytes += entries[next].header.size + 1;
      base = entries[next].header.index;
      base_hash = entries[next].header.Hash();
    }
    all_bytes += bytes;
    part.set_last_part(next == entries.size());
    Send(to, std::move(envelope));
  } while (next < entries.size());
  if (all_bytes > options_.limits.sync_part_bytes) {
    peers_.at(to).sync = {.base = base - entries.size(), .last_index = base, .at = now_.monotonic};
  }
}

absl::Time Replica::Impl::PrepareDueAt(NodeId id) const {
  const auto rank = [this](NodeId of) { return std::pair(peers_.at(of).timer.Expected(now_.monotonic), of); };
  size_t faster = 0;
  size_t quick = 0;
  for (const auto& [other, peer] : peers_) {
    if (rank(id) <= rank(other) || peer.flow != Flow::kStream || !Reachable(other) || !Counts(other)) continue;
    ++faster;
    quick += rank(other).first < options_.gather_interval ? 1 : 0;
  }
  if (faster + 1 < Quorum()) return absl::InfinitePast();

  const Peer& spare = peers_.at(id);
  const absl::Time gathered = spare.timer.last_sent_at() + options_.gather_interval;
  if (quick + 1 < Quorum() || handover_ || spare.IsAwaited(log_.configurations().newest().index, now_.monotonic))
    return gathered;
  if (log_.last_index() - commit_ >= options_.limits.batches_in_flight) return gathered;  // no light load
  uint64_t bytes = 0;
  for (LogIndex index = spare.next; index <= log_.last_index(); ++index) {
    if (!log_.HasBody(index)) return gathered;
    bytes += log_.At(index).header.size;
    if (bytes > options_.limits.relaxed_bytes) return gathered;
  }
  absl::Time relaxed = spare.timer.last_sent_at() + options_.relaxed_interval;
  if (commit_ < log_.last_index()) {  // it steps in if the others are late
    const absl::Time proposed = time_.clock().MonotonicAt(log_.At(commit_ + 1).header.cluster_time_us);
    relaxed = std::min(relaxed, proposed + std::min(2 * rank(id).first, options_.gather_interval));
  }
  return std::max(gathered, relaxed);
}

void Replica::Impl::Pump() {
  if (!Leading()) return;
  pump_at_ = absl::InfiniteFuture();
  const auto is_due = [this](absl::Time at) {
    if (at > now_.monotonic) pump_at_ = std::min(pump_at_, at);
    return at <= now_.monotonic;
  };
  for (auto& [id, peer] : peers_) {
    if (peer.flow != Flow::kStream || !Reachable(id)) continue;
    if (peer.next <= log_.last_index() && !is_due(PrepareDueAt(id))) continue;
    PumpPeer(id, peer);
    if (peer.sent_commit >= commit_ || peer.flow != Flow::kStream) continue;
    const absl::Duration relaxed = std::max(options_.relaxed_interval, kSendCommitAfter);
    const bool awaited = handover_ || peer.IsAwaited(log_.configurations().newest().index, now_.monotonic);
    if (is_due(peer.lacks_commit_since + (awaited ? kSendCommitAfter : relaxed))) SendCommit(id, peer);
  }
}

void Replica::Impl::SendCommit(NodeId id, Peer& peer) {
  peer::v1::Envelope envelope;
  ToWire(leader()->epoch, envelope.mutable_prepare()->mutable_epoch());
  envelope.mutable_prepare()->set_commit(commit_);
  peer.sent_commit = commit_;
  Send(id, std::move(envelope));
}

// Rule 10: sends PREPAREs with the entries that the peer has not been sent, within its window.
void Replica::Impl::PumpPeer(NodeId id, Peer& peer) {
  while (peer.next <= log_.last_index() && peer.bytes_in_flight < options_.limits.window_bytes) {
    if (!log_.HasBody(peer.next)) {
      peer.flow = Flow::kProbe;  // no longer in memory: continue when it sends a SYNC_REQUEST
      return;
    }
    peer::v1::Envelope envelope;
    peer::v1::Prepare& prepare = *envelope.mutable_prepare();
    ToWire(leader()->epoch, prepare.mutable_epoch());
    prepare.set_commit(commit_);
    peer.sent_commit = commit_;
    uint64_t bytes = 0;
    while (peer.next <= log_.last_index() && log_.HasBody(peer.next) && bytes < options_.limits.batch_bytes) {
      const Log::Slot& slot = log_.At(peer.next++);
      ToWire(slot.header, *slot.body, prepare.add_entries());
      bytes += slot.body->size();
    }
    peer.bytes_in_flight += bytes;
    peer.timer.OnSent(peer.next - 1, now_.monotonic);
    Send(id, std::move(envelope));
  }
}

}  // namespace fila::replica
