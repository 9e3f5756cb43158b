// Rules 8, 10 and 12 on the follower: SYNC, PREPARE, and entries in doubt.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

void Replica::Impl::SendReject(NodeId to) {
  peer::v1::Envelope envelope;
  ToWire(disk_.state().promised, envelope.mutable_reject()->mutable_promised());
  Send(to, std::move(envelope));
}

// Rule 8.
void Replica::Impl::OnSync(NodeId from, peer::v1::Sync& sync) {
  const Epoch epoch = FromWire(sync.epoch());
  const bool fenced = epoch < metadata_.promised;
  if (epoch.node != from) return;
  if (fenced && !(step_.Planted(PlantedBug::kNoEpochFencing) && epoch == accepted_)) return SendReject(from);
  HeardLeader(epoch, false);
  if (!fenced && (!leader() || leader()->epoch != epoch)) return;
  sync_asked_at_ = now_.monotonic;
  const auto have = [this] { return staging_ ? staging_->last_index() : log_.last_index(); };
  const LogIndex had = have();
  if (epoch == accepted_) {
    ExtendBy(from, epoch, sync.mutable_entries());
  } else {
    bully_.OnLeader(from);
    StageSync(from, sync);
  }
  OnCommitIndex(epoch, sync.commit());
  if (sync.last_part() && have() != had) AskOnceSynced();
}

// Asks for more once this node has synced what it has. Otherwise entries could pile up in memory, if the leader sends
// faster than this disk writes.
void Replica::Impl::AskOnceSynced() {
  if (disk_.synced_position() == disk_.last_position()) return AskForSync();
  ask_when_synced_ = disk_.last_position();
}

// Appends entries to a log that already belongs to this epoch. Never truncates it.
void Replica::Impl::ExtendBy(NodeId from, Epoch epoch,
                             google::protobuf::RepeatedPtrField<peer::v1::LogEntry>* entries) {
  for (auto& wire : *entries) {
    std::optional<Entry> entry = FromWire(std::move(wire));
    if (!entry) return AskForSyncSoon();
    const LogIndex index = entry->header.index;
    if (index <= log_.last_index()) {
      const std::optional<uint64_t> own = log_.HashAt(index);
      if (own && *own != entry->header.Hash()) {
        Trace(absl::StrCat("prepare_refused index=", index, " from=", ToInt(from), " epoch=", ToString(epoch),
                           " reason=\"another history\""));
        return;
      }
      RepairFrom(*entry);
      report_again_ = true;
      continue;
    }
    if (index != log_.last_index() + 1) return AskForSyncSoon();
    if (entry->header.previous_hash != log_.last_hash()) return;
    MarkIfResized(*entry);
    log_.Append(*entry);
    WriteToJournal(AppendEntry{.entry = *std::move(entry), .commit = commit_});
    progress_at_ = now_.monotonic;
  }
}

// Rule 10.
void Replica::Impl::OnPrepare(NodeId from, peer::v1::Prepare& prepare) {
  const Epoch epoch = FromWire(prepare.epoch());
  if (epoch.node != from) return;
  const bool fencing = !step_.Planted(PlantedBug::kNoEpochFencing);
  if (epoch < metadata_.promised && (fencing || epoch != accepted_)) return SendReject(from);
  if (epoch >= metadata_.promised) {
    HeardLeader(epoch, false);
    if (!leader() || leader()->epoch != epoch) return;
  }
  // A leader sends an entry as soon as it has stamped it, so its clock shows at least this time.
  if (prepare.entries_size() > 0) {
    time_.Observe(prepare.entries(prepare.entries_size() - 1).cluster_time_us());
  }
  if (epoch != accepted_) return AskForSyncSoon();
  OnCommitIndex(epoch, prepare.commit());  // first, so that it reaches the journal with the new entries
  ExtendBy(from, epoch, prepare.mutable_entries());
  OnCommitIndex(epoch, prepare.commit());
}

// Rule 11: a commit index only counts if it is from the epoch that this node has accepted.
void Replica::Impl::OnCommitIndex(Epoch epoch, LogIndex commit) {
  if (leader() && leader()->serving && leader()->epoch == epoch) lag_.OnLeaderCommit(commit, now_.monotonic);
  if (epoch != accepted_) return;
  const LogIndex known = std::min(commit, log_.last_index());
  if (known <= commit_) return;
  commit_ = known;
  progress_at_ = now_.monotonic;
}

// Tells the leader where this node's log ends, and asks for the entries after that.
void Replica::Impl::AskForSync() {
  if (!leader() || leader()->epoch.node == options_.id) return;
  sync_asked_at_ = now_.monotonic;
  ask_when_synced_.reset();
  peer::v1::Envelope envelope;
  peer::v1::SyncRequest& request = *envelope.mutable_sync_request();
  ToWire(leader()->epoch, request.mutable_epoch());
  ToWire(accepted_, request.mutable_accepted());
  LogIndex base = guard_.KeptThrough();
  std::optional<uint64_t> hash = log_.HashAt(base);
  if (accepted_ == leader()->epoch) {
    base = log_.last_index();
    hash = log_.last_hash();
    request.set_stage_base(base);
  } else {
    request.set_stage_base(base);
    if (staging_ && staging_->epoch == leader()->epoch) {
      base = staging_->last_index();
      hash = staging_->last_hash();
    } else if (const StateCopied::Copy* copy = copier_.ReadyBeyond(commit_); copy != nullptr) {
      base = copy->state.index;
      hash = copy->state.hash;
      request.set_stage_base(base);
    }
  }
  request.set_base(base);
  request.set_base_hash(hash.value_or(0));
  Send(leader()->epoch.node, std::move(envelope));
}

// Asks unless a request is outstanding. Repeats a request after prepare_timeout, but not while this node's own disk
// causes the delay.
void Replica::Impl::AskForSyncSoon() {
  const bool streaming = leader() && accepted_ == leader()->epoch;
  if (ask_when_synced_ || (streaming && SyncDelay() >= options_.prepare_timeout)) return;
  if (now_.monotonic >= sync_asked_at_ + options_.prepare_timeout) AskForSync();
}

// Rule 12: a prepared entry is in doubt if its commit does not arrive in time. The follower never decides this alone:
// it asks the leader, and reports again what it has, in case the leader missed that.
void Replica::Impl::ResolveDoubt() {
  if (!leader() || Leading() || now_.monotonic < progress_at_ + options_.prepare_timeout) return;
  const auto& heartbeat = peers_.at(leader()->epoch.node).heartbeat;
  const bool missing = heartbeat && heartbeat->last_index() > log_.last_index();
  if (accepted_ == leader()->epoch && !missing && commit_ == log_.last_index()) return;
  AskForSyncSoon();
  if (now_.monotonic < doubted_at_ + options_.prepare_timeout) return;
  doubted_at_ = now_.monotonic;
  report_again_ = true;
}

}  // namespace fila::replica
