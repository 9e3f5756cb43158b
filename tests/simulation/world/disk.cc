#include "tests/simulation/world/disk.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/base/violation.h"
#include "tests/simulation/checks/recovery.h"

namespace fila::sim {
namespace {

Metadata BlankMetadata(NodeId id, Incarnation incarnation) {
  Metadata metadata;
  metadata.id = id;
  metadata.incarnation = incarnation;
  return metadata;
}

// The journal stops the node at an entry that it can't put into a frame.
void CheckWritable(const Record& record) {
  std::visit(
      [](const auto& written) {
        if constexpr (requires { written.entry; }) {
          const Entry& entry = written.entry;
          if (entry.body == nullptr || entry.body->size() != entry.header.size) {
            throw Violation("journal order", "an entry's body is missing, or not of the size in its header");
          }
        }
      },
      record);
}

}  // namespace

Disk::Disk(NodeId id, Incarnation incarnation, DurableObserver observer)
    : observer_(std::move(observer)),
      first_metadata_(BlankMetadata(id, incarnation)),
      written_(first_metadata_),
      readable_(first_metadata_),
      durable_(first_metadata_) {}

Disk Disk::Image() const {
  Disk image = *this;
  image.KeepRecords(durable_count_);
  image.written_ = image.readable_ = durable_;
  image.process_base_ = image.readable_count_ = durable_count_;
  return image;
}

void Disk::Append(const PositionedRecord& record) {
  if (record.position != appended_position() + 1) throw Violation("journal order", "positions don't rise by one");
  CheckWritable(record.record);
  written_.Apply(record.record, records_.size(), PrefixFor(record.record));
  records_.push_back(record.record);
}

void Disk::KeepCopied(LogModel::Prefix prefix) {
  const LogIndex length = prefix->size();
  copied_[length] = std::move(prefix);
}

LogModel::Prefix Disk::PrefixFor(const Record& record) const {
  const auto* adopt = std::get_if<AdoptLog>(&record);
  if (adopt == nullptr) return nullptr;
  const auto found = copied_.find(adopt->base);
  return found == copied_.end() ? nullptr : found->second;
}

void Disk::ApplyThrough(uint64_t count, uint64_t* applied, LogModel* log) {
  for (; *applied < count; ++*applied) log->Apply(records_[*applied], *applied, PrefixFor(records_[*applied]));
}

void Disk::BeginGroup() {
  const auto is_metadata = [this](uint64_t number) { return std::holds_alternative<WriteMetadata>(records_[number]); };
  uint64_t end = durable_count_;
  while (end < records_.size() && is_metadata(end) == is_metadata(durable_count_)) ++end;
  replaced_.reset();
  const bool adopts = std::any_of(records_.begin() + static_cast<ptrdiff_t>(durable_count_),
                                  records_.begin() + static_cast<ptrdiff_t>(end),
                                  [](const Record& record) { return std::holds_alternative<AdoptLog>(record); });
  if (reads_stale_ && adopts) replaced_ = readable_;
  ApplyThrough(end, &readable_count_, &readable_);
}

void Disk::KeepRecords(uint64_t count) {
  records_.resize(count);
  // The numbers of lost records are used again, for records that are intact.
  damaged_.erase(damaged_.lower_bound(count), damaged_.end());
  torn_.erase(torn_.lower_bound(count), torn_.end());
}

void Disk::LoseSyncedGroup() {
  const uint32_t cuts = written_.metadata().cuts + 1;
  KeepRecords(std::min<uint64_t>(group_begin_, records_.size()));
  durable_ = LogModel(first_metadata_);
  durable_count_ = 0;
  ApplyThrough(records_.size(), &durable_count_, &durable_);
  Metadata metadata = durable_.metadata();
  metadata.cuts = cuts;
  records_.emplace_back(WriteMetadata{std::move(metadata)});
  ApplyThrough(records_.size(), &durable_count_, &durable_);
  written_ = readable_ = durable_;
  process_base_ = readable_count_ = records_.size();
}

uint64_t Disk::SyncGroup() {
  group_begin_ = durable_count_;
  SyncCount(readable_count_);
  return readable_count_ - process_base_;
}

void Disk::SyncAll() {
  ApplyThrough(records_.size(), &readable_count_, &readable_);
  SyncCount(records_.size());
}

void Disk::SyncCount(uint64_t count) {
  while (durable_count_ < count) {
    const Record& record = records_[durable_count_];
    ApplyThrough(durable_count_ + 1, &durable_count_, &durable_);
    if (observer_) observer_(record);
  }
}

void Disk::Crash(CrashKind kind, Random* random) {
  const bool survives = kind == CrashKind::kTorn || random->Chance(kind == CrashKind::kKill ? 0.7 : 0.3);
  for (uint64_t number = durable_count_; kind == CrashKind::kTorn && number < readable_count_; ++number) {
    if (!std::holds_alternative<AdoptLog>(records_[number])) damaged_.insert(number);
  }
  if (kind == CrashKind::kTorn) torn_.insert(damaged_.lower_bound(durable_count_), damaged_.end());
  KeepRecords(survives ? readable_count_ : durable_count_);
  if (!survives) readable_ = durable_;
  written_ = readable_;
  process_base_ = readable_count_ = records_.size();
}

LogIndex Disk::IntactLastIndex(LogIndex applied) const {
  const auto is_torn = [this](uint64_t copy) { return torn_.contains(copy); };
  LogIndex last = durable_.last_index();
  for (LogIndex index = last; !torn_.empty() && index >= std::max(first_index(), applied + 1); --index) {
    const std::vector<uint64_t>& copies = durable_.CopiesOf(index);
    if (std::all_of(copies.begin(), copies.end(), is_torn)) last = index - 1;
  }
  return last;
}

void Disk::Damage(LogIndex index, Copies which) {
  if (index < first_index()) return;
  const std::vector<uint64_t>& copies = durable_.CopiesOf(index);
  if (which == Copies::kNewest) {
    damaged_.insert(*std::max_element(copies.begin(), copies.end()));
  } else {
    damaged_.insert(copies.begin(), copies.end());
  }
}

bool Disk::IsFaulty(const LogModel& log, LogIndex index) const {
  if (damaged_.empty()) return false;
  const std::vector<uint64_t>& copies = log.CopiesOf(index);
  return std::all_of(copies.begin(), copies.end(), [this](uint64_t copy) { return damaged_.contains(copy); });
}

std::vector<LogIndex> Disk::Faulty() const {
  std::vector<LogIndex> faulty;
  if (damaged_.empty()) return faulty;
  for (LogIndex index = first_index(); index <= written_.last_index(); ++index) {
    if (IsFaulty(written_, index)) faulty.push_back(index);
  }
  return faulty;
}

bool Disk::MayBeFaulty() const {
  if (!Faulty().empty()) return true;
  for (LogIndex index = first_index(); !damaged_.empty() && index <= durable_.last_index(); ++index) {
    if (IsFaulty(durable_, index)) return true;
  }
  return false;
}

RecoveredLog Disk::Recover(LogIndex identities_from) const {
  RecoveredLog recovered = RecoverFrom(first_metadata_, records_, damaged_, identities_from);
  // Hide the released entries. RecoverFrom has checked that reading from a later record finds the same log.
  recovered.first_index = std::max(recovered.first_index, released_);
  std::erase_if(recovered.faulty_below, [this](const EntryHeader& header) { return header.index < released_; });
  CheckRecovered(recovered, written_, Faulty());
  return recovered;
}

std::vector<Entry> Disk::Read(LogIndex from, LogIndex to, uint64_t bytes_max) const {
  const LogModel& log = replaced_ ? *replaced_ : readable_;
  std::vector<Entry> entries;
  uint64_t bytes = 0;
  for (LogIndex index = from; index <= to && index <= log.last_index(); ++index) {
    if (index < first_index() || IsFaulty(log, index)) break;
    const Entry& entry = log.EntryAt(index);
    bytes += entry.header.size;
    if (!entries.empty() && bytes > bytes_max) break;
    entries.push_back(entry);
  }
  return entries;
}

}  // namespace fila::sim
