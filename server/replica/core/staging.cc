// Rules 7 and 8: entries are kept next to the log until they are complete. Then one ADOPT record makes them this node's
// log.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "server/replica/core/core.h"
#include "server/replica/log/wire.h"

namespace fila::replica {

void Replica::Impl::StageSync(NodeId from, peer::v1::Sync& sync) {
  const Epoch epoch = FromWire(sync.epoch());
  std::vector<Entry> entries;
  for (auto& wire : *sync.mutable_entries()) {
    std::optional<Entry> entry = FromWire(std::move(wire));
    if (!entry) return;
    entries.push_back(*std::move(entry));
  }
  if (!staging_ || staging_->epoch != epoch) {
    if (!BeginStaging(sync, entries)) return AskForSyncSoon();
  }
  if (!staging_) {  // only with a planted bug, which adopts the log too early
    for (Entry& entry : entries) {
      if (entry.header.index != log_.last_index() + 1) continue;
      log_.Append(entry);
      WriteToJournal(AppendEntry{.entry = entry, .commit = commit_});
    }
    return;
  }
  for (Entry& entry : entries) {
    if (entry.header.index <= staging_->last_index()) continue;  // a repeat
    if (entry.header.index != staging_->last_index() + 1 || entry.header.previous_hash != staging_->last_hash()) {
      return AskForSyncSoon();
    }
    StageEntryOf(entry);
  }
  // Installing a copy that this node has overtaken would take its task state back.
  if (staging_->from == AdoptLog::Base::kState &&
      (copier_.ReadyBeyond(commit_) == nullptr || to_apply_.last_given() >= staging_->base)) {
    staging_.reset();
    copier_.Drop("no longer needed");
    return AskForSyncSoon();
  }
  if (staging_->last_index() >= sync.adopted_last_index()) {
    Trace(absl::StrCat("sync_adopted leader=", ToInt(from), " epoch=", ToString(epoch),
                       " last_index=", staging_->last_index()));
    AdoptStaged();
  }
}

// Staged entries follow what this node knows to be committed, because all logs share that. If this node has copied a
// task state that reaches further, they follow the copy.
bool Replica::Impl::BeginStaging(const peer::v1::Sync& sync, const std::vector<Entry>& entries) {
  const StateCopied::Copy* copy = copier_.ReadyBeyond(commit_);
  const LogIndex base = copy != nullptr ? copy->state.index : guard_.KeptThrough();
  const LogIndex entries_last = entries.empty() ? sync.base() : entries.back().header.index;
  if (sync.base() > base || entries_last < base) return false;
  // This SYNC covers `base`. Its history there must be the same as this node's.
  const uint64_t base_hash = copy != nullptr ? copy->state.hash : log_.HashAt(base).value_or(0);
  uint64_t theirs = sync.base_hash();
  for (const Entry& entry : entries) {
    if (entry.header.index == base) theirs = entry.header.Hash();
  }
  if (theirs != base_hash) {
    Trace(absl::StrCat("sync_refused base=", base, " reason=\"another history\""));
    if (copy != nullptr) copier_.Drop("another history");
    return false;
  }
  staging_ = Staging{.epoch = FromWire(sync.epoch()), .base = base, .base_hash = base_hash, .entries = {}};
  if (copy != nullptr) staging_->from = AdoptLog::Base::kState;
  if (step_.Planted(PlantedBug::kSyncNotAtomic)) AdoptStaged();
  return true;
}

void Replica::Impl::StageEntryOf(const Entry& entry) {
  MarkIfResized(entry);
  WriteToJournal(StageEntry{.stage = staging_->epoch, .entry = entry});
  staging_->entries.push_back(entry);
  staging_->body_bytes += entry.body->size();
  const bool config = entry.header.kind == EntryKind::kConfig;  // AdoptStaged needs its members
  if (staging_->body_bytes > options_.limits.window_bytes && !config) staging_->entries.back().body.reset();
  progress_at_ = now_.monotonic;
}

// One record makes the staged entries this node's log. After a crash, the node has either the old log and epoch, or the
// new ones.
void Replica::Impl::AdoptStaged() {
  const Staging staged = std::move(*staging_);
  staging_.reset();
  FILA_INVARIANT(staged.epoch >= metadata_.promised, "a log is adopted only under the highest promise");
  const LogIndex old_last = log_.last_index();
  LogIndex differs = std::min(old_last, staged.last_index()) + 1;
  for (const Entry& entry : staged.entries) {
    if (log_.Has(entry.header.index) && log_.At(entry.header.index).header != entry.header) {
      differs = entry.header.index;
      break;
    }
  }
  if (differs <= old_last) {
    Trace(absl::StrCat("prepared_aborted from=", differs, " to=", old_last, " epoch=", ToString(staged.epoch)));
  }
  if (staged.from == AdoptLog::Base::kState) {
    BeginLogAfterCopy();
  } else {
    log_.TruncateTo(staged.base);
    faulty_.erase(faulty_.upper_bound(staged.base), faulty_.end());
  }
  const LogIndex last_index = staged.last_index();
  const uint64_t last_hash = staged.last_hash();
  for (const Entry& entry : staged.entries) log_.Append(entry);
  accepted_ = staged.epoch;
  metadata_.promised = std::max(metadata_.promised, staged.epoch);
  SawEpoch(staged.epoch);
  WriteToJournal(AdoptLog{.epoch = staged.epoch,
                          .base = staged.base,
                          .base_hash = staged.base_hash,
                          .last_index = last_index,
                          .last_hash = last_hash,
                          .commit = std::min(commit_, staged.base),
                          .from = staged.from});
  reads_.HoldUntilSynced(disk_.last_position());
  if (staged.from == AdoptLog::Base::kState) copier_.InstallAfter(disk_.last_position());
  progress_at_ = now_.monotonic;
  NoteConfiguration();
  calls_.OnLogAdopted();
}

}  // namespace fila::replica
