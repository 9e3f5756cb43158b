#include "server/replica/replication/replicator.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/invariant.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

// For an urgent follower: how long a new commit index waits for the next PREPARE before it is sent alone.
constexpr absl::Duration kSendCommitAfter = absl::Milliseconds(3);

}  // namespace

Replicator::Replicator(const Sources& sources)
    : options_(sources.step.options),
      now_(sources.step.now),
      host_(sources.host),
      links_(sources.links),
      role_(sources.role),
      log_(sources.log),
      commit_(sources.commit),
      reads_(sources.reads),
      clock_(sources.clock) {
  for (const NodeId peer : options_.OtherMembers()) AddPeer(peer);
}

const Leadership& Replicator::leadership() const {
  FILA_INVARIANT(Leads(role_), "only a leader replicates its log");
  return std::get<Leadership>(role_);
}

void Replicator::BeginEpoch() {
  for (auto& [id, follower] : followers_) follower.BeginEpoch();
}

void Replicator::OnForward(NodeId from, const peer::v1::Forward& forward) {
  RecentReaders& readers = followers_.at(from).readers();
  if (forward.read_index()) readers.OnRead(now_.monotonic);
  if (!forward.has_dequeue()) readers.OnWrite(now_.monotonic);
}

// --- What the followers report.

bool Replicator::CanStreamAfter(LogIndex last_index) const {
  return log_.last_index() - last_index < options_.limits.window_entries &&
         (last_index == log_.last_index() || log_.HasBody(last_index + 1));
}

void Replicator::OnPrepared(NodeId from, LogIndex last_index) {
  FILA_INVARIANT(last_index <= log_.last_index(), "a report is checked against the log before it counts");
  Progress& follower = followers_.at(from);
  follower.OnPrepared(last_index, now_.monotonic);
  const LogIndex next = last_index + 1;
  if (!follower.streaming()) {
    if (!follower.AwaitsRestOfSync(last_index) && CanStreamAfter(last_index)) follower.BecomeStream(next);
    return;
  }
  if (next < follower.next() && !log_.Has(next)) return;  // so far behind that its bytes can't be counted any more
  uint64_t bytes = 0;
  for (LogIndex index = next; index < follower.next(); ++index) bytes += log_.At(index).header.size;
  follower.SetBytesInFlight(bytes);
}

Replicator::SyncOutcome Replicator::OnSyncRequest(NodeId from, const peer::v1::SyncRequest& request) {
  Progress& follower = followers_.at(from);
  if (!follower.AdmitSyncRequest(request.base(), now_.monotonic, options_.prepare_timeout)) {
    return SyncOutcome::kHandled;
  }
  const bool is_prefix =
      FromWire(request.accepted()) == leadership().leader.epoch && log_.HashAt(request.base()) == request.base_hash();
  if (!is_prefix || !CanStreamAfter(request.base())) {
    return ServeSync(from, request.stage_base(), request.base(), request.base_hash());
  }
  follower.BecomeStream(request.base() + 1);
  follower.ForgetSentCommit();
  return SyncOutcome::kHandled;
}

// --- SYNC.

// A promise has no hash that could differ here. The follower checks this log's hash against its own.
void Replicator::SendFirstSync(NodeId to, LogIndex commit) {
  ServeSync(to, /*stage_base=*/commit, /*base=*/commit, log_.HashAt(commit).value_or(0));
}

Replicator::SyncOutcome Replicator::ServeSync(NodeId to, LogIndex stage_base, LogIndex base, uint64_t base_hash) {
  Progress& follower = followers_.at(to);
  follower.BecomeCatchUp();
  if (base > log_.last_index()) return SyncOutcome::kHandled;
  if (log_.HashAt(base).value_or(base_hash) != base_hash) return SyncOutcome::kOtherHistory;
  const uint64_t bytes_max = options_.limits.sync_bytes_per_request;
  if (base == log_.last_index() || log_.HasBody(base + 1)) {
    follower.CancelRead();
    SendSync(to, stage_base, base_hash, log_.EntriesInMemory(base + 1, bytes_max));
    return SyncOutcome::kHandled;
  }
  const PendingRead wanted{.purpose = PendingRead::Purpose::kSync,
                           .peer = to,
                           .epoch = leadership().leader.epoch,
                           .from = base + 1,
                           .base_hash = base_hash,
                           .stage_base = stage_base};
  const bool repeated = follower.read() && reads_.IsPending(*follower.read(), wanted);  // the disk is slow
  if (!repeated) follower.AwaitRead(host_.RequestRead(wanted, log_.last_index(), bytes_max));
  return SyncOutcome::kHandled;
}

void Replicator::SendSync(NodeId to, LogIndex stage_base, uint64_t base_hash, const std::vector<Entry>& entries) {
  const uint64_t part_bytes_max = options_.limits.sync_part_bytes;
  const LogIndex first_base = entries.empty() ? log_.last_index() : entries.front().header.index - 1;
  LogIndex base = first_base;
  uint64_t all_bytes = 0;
  auto entry = entries.begin();
  do {
    peer::v1::Envelope envelope;
    peer::v1::Sync& part = *envelope.mutable_sync();
    ToWire(leadership().leader.epoch, part.mutable_epoch());
    part.set_base(base);
    part.set_base_hash(base_hash);
    part.set_stage_base(stage_base);
    part.set_adopted_last_index(leadership().adopted_last_index);
    part.set_commit(commit_);
    uint64_t bytes = 0;
    for (; entry != entries.end() && (bytes == 0 || bytes + entry->header.size <= part_bytes_max); ++entry) {
      ToWire(entry->header, *entry->body, part.add_entries());
      bytes += entry->header.size + 1;  // so that empty entries fill a part too
      base = entry->header.index;
      base_hash = entry->header.Hash();
    }
    all_bytes += bytes;
    part.set_last_part(entry == entries.end());
    links_.Send(to, std::move(envelope));
  } while (entry != entries.end());
  if (all_bytes > part_bytes_max) followers_.at(to).OnLargeSyncSent(first_base, base, now_.monotonic);
}

// --- When PREPAREs are due.

void Replicator::OnCommitAdvanced(LogIndex previous) {
  for (auto& [id, follower] : followers_) follower.OnCommitAdvanced(previous, now_.monotonic);
}

void Replicator::SendDue(Pace pace) {
  wake_at_ = absl::InfiniteFuture();
  const auto is_due = [this](absl::Time at) {
    if (at > now_.monotonic) wake_at_ = std::min(wake_at_, at);
    return at <= now_.monotonic;
  };
  for (auto& [id, follower] : followers_) {
    if (!follower.streaming() || !links_.Reachable(id)) continue;
    FILA_INVARIANT(follower.next() <= log_.last_index() + 1, "a leader's log only grows, so no stream is ahead of it");
    if (follower.next() <= log_.last_index() && !is_due(PrepareDueAt(id, follower, pace))) continue;
    SendEntries(id, follower);
    if (!follower.streaming() || follower.sent_commit() >= commit_) continue;
    if (is_due(CommitDueAt(follower, pace))) SendCommit(id, follower);
  }
}

bool Replicator::IsUrgent(const Progress& follower, Pace pace) const {
  return pace == Pace::kHandover || follower.IsUrgent(log_.configurations().newest().index, now_.monotonic);
}

// When the follower should get the entries that it lacks: at once, unless faster ones make a quorum without it.
absl::Time Replicator::PrepareDueAt(NodeId id, const Progress& follower, Pace pace) const {
  const absl::Duration expected = follower.timer().Expected(now_.monotonic);
  size_t faster = 1;  // the leader counts too
  size_t quick = 1;   // those of them that usually answer within the gather_interval
  for (const auto& [other_id, other] : followers_) {
    const absl::Duration other_expected = other.timer().Expected(now_.monotonic);
    if (std::pair(expected, id) <= std::pair(other_expected, other_id)) continue;
    if (!other.streaming() || !links_.Reachable(other_id) || !host_.Counts(other_id)) continue;
    ++faster;
    quick += other_expected < options_.gather_interval ? 1 : 0;
  }
  const size_t quorum = host_.Quorum();
  if (faster < quorum) return absl::InfinitePast();

  const absl::Time gathered = follower.timer().last_sent_at() + options_.gather_interval;
  if (quick < quorum || IsUrgent(follower, pace) || !HasLightLoad(follower)) return gathered;
  absl::Time relaxed = follower.timer().last_sent_at() + options_.relaxed_interval;
  if (commit_ < log_.last_index()) {  // it steps in if the others are late
    const absl::Time proposed = clock_.MonotonicAt(log_.At(commit_ + 1).header.cluster_time_us);
    relaxed = std::min(relaxed, proposed + std::min(2 * expected, options_.gather_interval));
  }
  return std::max(gathered, relaxed);
}

// Few batches are uncommitted, and the follower lacks few bytes.
bool Replicator::HasLightLoad(const Progress& follower) const {
  if (log_.last_index() - commit_ >= options_.limits.batches_in_flight) return false;
  uint64_t bytes = 0;
  for (LogIndex index = follower.next(); index <= log_.last_index(); ++index) {
    if (!log_.HasBody(index)) return false;
    bytes += log_.At(index).header.size;
    if (bytes > options_.limits.relaxed_bytes) return false;
  }
  return true;
}

absl::Time Replicator::CommitDueAt(const Progress& follower, Pace pace) const {
  const absl::Duration relaxed = std::max(options_.relaxed_interval, kSendCommitAfter);
  return follower.lacks_commit_since() + (IsUrgent(follower, pace) ? kSendCommitAfter : relaxed);
}

// --- PREPARE.

peer::v1::Envelope Replicator::NewPrepare() const {
  peer::v1::Envelope envelope;
  ToWire(leadership().leader.epoch, envelope.mutable_prepare()->mutable_epoch());
  envelope.mutable_prepare()->set_commit(commit_);
  return envelope;
}

// Sends the entries that the follower has not been sent, as far as its window allows.
void Replicator::SendEntries(NodeId to, Progress& follower) {
  while (follower.next() <= log_.last_index() && follower.bytes_in_flight() < options_.limits.window_bytes) {
    // If the entry has left memory, the follower's next SYNC_REQUEST has it read from the journal.
    if (!log_.HasBody(follower.next())) return follower.BecomeProbe();
    peer::v1::Envelope envelope = NewPrepare();
    LogIndex index = follower.next();
    uint64_t bytes = 0;
    for (; log_.HasBody(index) && bytes < options_.limits.batch_bytes; ++index) {
      const Log::Slot& slot = log_.At(index);
      ToWire(slot.header, *slot.body, envelope.mutable_prepare()->add_entries());
      bytes += slot.body->size();
    }
    follower.OnEntriesSent(index - 1, bytes, now_.monotonic);
    follower.OnCommitSent(commit_);
    links_.Send(to, std::move(envelope));
  }
}

void Replicator::SendCommit(NodeId to, Progress& follower) {
  follower.OnCommitSent(commit_);
  links_.Send(to, NewPrepare());
}

}  // namespace fila::replica
