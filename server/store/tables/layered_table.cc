#include "server/store/tables/layered_table.h"

#include <array>
#include <iterator>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "common/base/invariant.h"
#include "rocksdb/perf_context.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rows/row_kinds.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table_rules.h"
#include "server/store/rocks/file_kinds.h"
#include "server/store/rocks/rocks_slice.h"
#include "server/store/rocks/rocks_status.h"

namespace fila::store {
namespace {

// One deletion in this many looks for the gap around it. So gaps grow while rows are deleted, and a scan passes about
// this many deleted rows at each end of one.
constexpr uint64_t kDeletionsPerSample = 128;
// That search gives up after this many deleted rows. There can be millions from before the process started.
constexpr uint64_t kSearchedRowsMax = 4096;
// A scan notes the gaps that it meets, if they have this many deleted rows. Passing fewer is as fast as a jump.
constexpr uint64_t kGapRowsMin = 32;
// Searches pass no more than this for each sample, on average, and no more than that in a row. Rows that are deleted in
// no order would make each of them long.
constexpr int64_t kSearchedRowsPerSample = 1024;
constexpr int64_t kSearchedRowsInARow = 16'000;
// A view gives way to entries when it has noted gaps with this many rows...
constexpr uint64_t kViewGapRowsMax = 10'000;
// ...which it can do after each stretch with this many samples.
constexpr int kSamplesPerStretch = 4;

struct GaveWay {};

using Position = RowBuffer::Ordered::const_iterator;

std::pair<Position, Position> RowsBetween(const RowBuffer::Ordered& rows, std::string_view from, std::string_view to) {
  return {rows.lower_bound(RowBuffer::ToOrdered(from)), rows.lower_bound(RowBuffer::ToOrdered(to))};
}

const RowBuffer& OrEmpty(const RowBuffer* buffer) {
  static const auto* const kEmpty = new RowBuffer(0);
  return buffer == nullptr ? *kEmpty : *buffer;
}

struct Forward {
  using Rows = std::pair<Position, Position>;
  static Rows Of(Rows rows) { return rows; }
  static void Start(rocksdb::Iterator* rows, const rocksdb::Slice& from) { rows->Seek(from); }
  static void Step(rocksdb::Iterator* rows) { rows->Next(); }
  static bool IsBefore(std::string_view a, std::string_view b) { return a < b; }
};

struct Backward {
  using Rows = std::pair<std::reverse_iterator<Position>, std::reverse_iterator<Position>>;
  static Rows Of(Forward::Rows rows) { return {std::reverse_iterator(rows.second), std::reverse_iterator(rows.first)}; }
  static void Start(rocksdb::Iterator* rows, const rocksdb::Slice&) { rows->SeekToLast(); }
  static void Step(rocksdb::Iterator* rows) { rows->Prev(); }
  static bool IsBefore(std::string_view a, std::string_view b) { return a > b; }
};

}  // namespace

// Walks a range of the older layers. It also stops at the rows that a buffer has deleted; RocksDB passes its own.
template <typename Way>
class LayeredTable::OlderRows {
 public:
  // `passed_max`: fail if RocksDB has to pass more deleted rows in one step. 0, only going forward: never. The keys
  // outlive this.
  OlderRows(const LayeredTable& table, std::string_view from, std::string_view to, uint64_t passed_max)
      : table_(table),
        idle_(passed_max == 0 ? &table.idle_[from.front()] : nullptr),
        disk_(idle_ != nullptr ? std::move(*idle_) : nullptr),
        frozen_(Way::Of(RowsBetween(OrEmpty(table.frozen_.get()).ordered(), from, to))),
        deletions_{Way::Of(RowsBetween(table.active_->deleted(), from, to)),
                   Way::Of(RowsBetween(OrEmpty(table.frozen_.get()).deleted(), from, to))} {
    if (disk_ == nullptr) disk_ = std::make_unique<DiskRows>();
    disk_->from = ToSlice(from);
    disk_->to = ToSlice(to);
    if (disk_->rows == nullptr) {
      rocksdb::ReadOptions options = ReadingOnly(from.front());
      if (idle_ == nullptr)
        options.iterate_lower_bound = &disk_->from;  // RocksDB would not notice a change of this one
      options.iterate_upper_bound = &disk_->to;
      options.max_skippable_internal_keys = passed_max;
      options.background_purge_on_iterator_cleanup = true;
      disk_->rows.reset(table.db_->NewIterator(options));
    }
    stored_ = disk_->rows.get();
    Move([this] { Way::Start(stored_, disk_->from); });
  }
  ~OlderRows() {
    if (idle_ != nullptr && status().ok()) *idle_ = std::move(disk_);
  }
  OlderRows(const OlderRows&) = delete;
  OlderRows& operator=(const OlderRows&) = delete;

  // False at the end, and after a failure.
  bool Valid() const { return stored_->Valid() || (in_frozen_ && status().ok()); }
  rocksdb::Status status() const { return stored_->status(); }
  std::string_view key() const { return in_frozen_ ? frozen_key() : ToView(stored_->key()); }
  std::string_view value() const { return in_frozen_ ? frozen_.first->second.value() : ToView(stored_->value()); }
  bool deleted() const { return deleted_; }

  void Next() {
    Move([this] {
      if (!in_frozen_ || (stored_->Valid() && ToView(stored_->key()) == frozen_key())) Way::Step(stored_);
      if (in_frozen_) ++frozen_.first;
    });
  }

 private:
  std::string_view frozen_key() const { return RowBuffer::FromOrdered(frozen_.first->first); }

  bool IsDeleted(std::string_view row) {
    for (auto& [at, end] : deletions_) {
      for (; at != end && Way::IsBefore(RowBuffer::FromOrdered(at->first), row); ++at) ++table_.passed_;
      if (at == end || RowBuffer::FromOrdered(at->first) != row) continue;
      ++at;
      return true;
    }
    return false;
  }

  template <typename Step>
  void Move(const Step& step) {
    const uint64_t before = counts_.internal_delete_skipped_count;
    step();
    in_frozen_ =
        frozen_.first != frozen_.second && !(stored_->Valid() && Way::IsBefore(ToView(stored_->key()), frozen_key()));
    deleted_ = Valid() && IsDeleted(key());
    table_.passed_ += counts_.internal_delete_skipped_count - before + (deleted_ ? 1 : 0);
  }

  const LayeredTable& table_;
  const rocksdb::PerfContext& counts_ = *rocksdb::get_perf_context();
  std::unique_ptr<DiskRows>* const idle_;  // where the iterator is kept afterwards; null: it is not
  std::unique_ptr<DiskRows> disk_;
  typename Way::Rows frozen_;                    // those that are left
  std::array<typename Way::Rows, 2> deletions_;  // of both buffers; the same
  rocksdb::Iterator* stored_ = nullptr;          // that of disk_
  bool in_frozen_ = false;
  bool deleted_ = false;
};

bool LayeredTable::Get(std::string_view key, std::string* value) const {
  const BufferedRow* row = active_->Find(key);
  if (row == nullptr && frozen_ != nullptr) row = frozen_->Find(key);
  if (row != nullptr) {
    if (!row->deleted) value->assign(row->value());
    return !row->deleted;
  }
  if (empty_on_disk_.Contain(key)) {
    empty_on_disk_.OnSaved();
    return false;
  }
  pinned_.Reset();
  const rocksdb::Status status = db_->Get({}, db_->DefaultColumnFamily(), ToSlice(key), &pinned_);
  if (status.IsNotFound()) {
    empty_on_disk_.OnMissed(key);
    return false;
  }
  RequireRead(status);
  value->assign(pinned_.data(), pinned_.size());
  return true;
}

void LayeredTable::Put(std::string_view key, std::string_view value) {
  BufferedRow* const added = active_->Put(key, value);
  if (added == nullptr || added->fresh) return;
  // The frozen rows may not be on disk yet.
  added->fresh = empty_on_disk_.Contain(key) && (frozen_ == nullptr || frozen_->Find(key) == nullptr);
}

void LayeredTable::Delete(std::string_view key) {
  if (!active_->Delete(key) || !queue::IsScanned(key.front())) return;
  if (queue::Hash64(key, 0) % kDeletionsPerSample != 0) return;
  gaps_.AddSample(key);
  search_credit_ = std::min(search_credit_ + kSearchedRowsPerSample, kSearchedRowsInARow);
  if (gaps_.Skip(key) != key || search_credit_ <= 0) return;
  const uint64_t passed_before = passed_;
  FindGapAround(key);
  search_credit_ -= static_cast<int64_t>(passed_ - passed_before);
}

// A failed read only ends the search. The scans that need these rows will report it.
void LayeredTable::FindGapAround(std::string_view key) {
  // Returns false if the walk ends early. It has then got as far as *last.
  const auto all_deleted = [this](auto* rows, std::string* last) {
    for (const uint64_t until = passed_ + kSearchedRowsMax; rows->Valid() && passed_ < until; rows->Next()) {
      *last = rows->key();
      if (!rows->deleted()) break;
    }
    return !rows->Valid() && rows->status().ok();
  };
  const std::string kind(1, key.front());
  const std::string next_kind(1, static_cast<char>(key.front() + 1));
  const std::string after = KeyAfter(key);
  const std::string lowest(gaps_.PreviousEnd(key, kind));
  const std::string highest(gaps_.NextStart(key, next_kind));
  const uint64_t passed_before = passed_;
  std::string from(key);
  OlderRows<Backward> below(*this, lowest, key, 2 * kSearchedRowsMax);
  from = all_deleted(&below, &from) ? lowest : std::min(KeyAfter(from), std::string(key));
  std::string to = after;
  OlderRows<Forward> above(*this, after, highest, 2 * kSearchedRowsMax);
  if (all_deleted(&above, &to)) to = highest;
  // The row may be written again, as when a task is replaced. A tiny gap would stop the search at its next deletion.
  if (passed_ - passed_before < kGapRowsMin && from != lowest && to != highest) return;
  gaps_.Add(std::move(from), std::move(to), kDeletionsPerSample);
}

bool LayeredTable::TryView(const std::function<void()>& view) const {
  view_gap_rows_ = 0;
  const auto ended = absl::MakeCleanup([this] { view_gap_rows_.reset(); });
  try {
    view();
  } catch (const GaveWay&) {
    return false;
  }
  return true;
}

void LayeredTable::Scan(std::string_view from, std::string_view to, const Visitor& visit) const {
  queue::CheckScan(from, to);
  Forward::Rows rows = RowsBetween(active_->ordered(), from, to);
  bool wanted = true;
  const auto visit_newer_before = [&](std::string_view key) {
    for (; wanted && rows.first != rows.second && RowBuffer::FromOrdered(rows.first->first) < key; ++rows.first) {
      wanted = visit(RowBuffer::FromOrdered(rows.first->first), rows.first->second.value());
    }
  };
  ScanOlder(from, to, [&](std::string_view key, std::string_view value) {
    visit_newer_before(key);
    const bool replaced = rows.first != rows.second && RowBuffer::FromOrdered(rows.first->first) == key;
    if (wanted) wanted = visit(key, replaced ? (rows.first++)->second.value() : value);
    return wanted;
  });
  visit_newer_before(to);
}

void LayeredTable::ScanOlder(std::string_view from, std::string_view to, const Visitor& visit) const {
  // Since the last row that was not deleted:
  std::string empty_from(from);
  uint64_t passed_before = passed_;
  uint64_t jumps = 0;
  const auto note_gap = [&](std::string_view end) {
    const uint64_t rows = passed_ - passed_before;
    if (rows < kGapRowsMin && jumps <= 1) return;
    gaps_.Add(empty_from, std::string(end), rows);
    if (view_gap_rows_.has_value() && (*view_gap_rows_ += rows) >= kViewGapRowsMax) throw GaveWay();
  };
  std::string start(gaps_.Skip(from));
  jumps = start == from ? 0 : 1;
  while (start < to) {
    std::string end(gaps_.NextStart(start, to));
    if (view_gap_rows_.has_value()) end = std::string(gaps_.SampleAfter(start, kSamplesPerStretch, end));
    OlderRows<Forward> rows(*this, start, end, 0);
    for (; rows.Valid(); rows.Next()) {
      if (rows.deleted()) continue;
      note_gap(rows.key());
      empty_from.assign(rows.key()).push_back('\0');
      if (!visit(rows.key(), rows.value())) return;
      passed_before = passed_;
      jumps = 0;
    }
    RequireRead(rows.status());
    if (view_gap_rows_.has_value() && passed_ - passed_before >= kViewGapRowsMax) note_gap(end);
    start = gaps_.Skip(end);
    jumps += end < to && start != end ? 1 : 0;
  }
  note_gap(to);
}

void LayeredTable::Freeze() {
  FILA_INVARIANT(frozen_ == nullptr, "only one buffer can be written to disk at a time");
  auto next = std::make_unique<RowBuffer>(active_->looked_up_rows());
  gaps_.Split(active_->ordered());
  frozen_ = std::move(active_);
  active_ = std::move(next);
}

std::shared_ptr<const RowBuffer> LayeredTable::Thaw() {
  Rest();  // they don't see the new files
  empty_on_disk_ = EmptyRanges(db_);
  return std::exchange(frozen_, nullptr);
}

}  // namespace fila::store
