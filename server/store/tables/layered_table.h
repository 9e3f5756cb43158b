// The current task state in three layers: new rows in memory, rows that are being written to disk, and rows on disk.
// The last two are the older layers. Scans jump over the ranges in which all their rows are deleted (gaps.h), and
// lookups skip the disk where it has no rows (empty_ranges.h).
#ifndef FILA_SERVER_STORE_TABLES_LAYERED_TABLE_H_
#define FILA_SERVER_STORE_TABLES_LAYERED_TABLE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "rocksdb/db.h"
#include "server/queue/rows/table.h"
#include "server/store/tables/empty_ranges.h"
#include "server/store/tables/gaps.h"
#include "server/store/tables/row_buffer.h"

namespace fila::store {

// One thread at a time. A failed read throws ReadFailure.
class LayeredTable final : public queue::Table {
 public:
  explicit LayeredTable(rocksdb::DB* db) : db_(db), active_(std::make_unique<RowBuffer>(0)) {}

  bool Get(std::string_view key, std::string* value) const override;
  void Put(std::string_view key, std::string_view value) override;
  void Delete(std::string_view key) override;
  // Only for ranges that queue::CheckScan allows.
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override;

  // Runs a function that only reads. Returns false if it was cut short, because its scans met very many deleted rows
  // that were in no gap. Then let entries be applied, and run it again: those rows are in gaps now.
  bool TryView(const std::function<void()>& view) const;

  // How many deleted rows this table has had to pass so far.
  uint64_t passed() const { return passed_; }
  // How often it has asked RocksDB for a row in vain since the last Thaw.
  uint64_t misses() const { return empty_on_disk_.misses(); }
  // Rows written since the last Freeze.
  const RowBuffer& active() const { return *active_; }
  // Not null between Freeze and Thaw. It does not change.
  std::shared_ptr<const RowBuffer> frozen() const { return frozen_; }
  // Sends further writes to a new buffer. frozen() must be null.
  void Freeze();
  // Call this when the frozen rows are on disk. The last owner of the result frees them, which takes a moment.
  std::shared_ptr<const RowBuffer> Thaw();
  // Scans keep their iterators for the next ones, and so the files that compaction has replaced. This lets them go.
  void Rest() const { idle_.clear(); }

 private:
  template <typename Way>
  class OlderRows;
  // Reads the disk's rows of one kind, between bounds that can change before each seek.
  struct DiskRows {
    rocksdb::Slice from;
    rocksdb::Slice to;
    std::unique_ptr<rocksdb::Iterator> rows;
  };

  // Visits the rows of the older layers that are not deleted, and notes the gaps between them.
  void ScanOlder(std::string_view from, std::string_view to, const Visitor& visit) const;
  // Notes the gap around a row that was just deleted.
  void FindGapAround(std::string_view key);

  rocksdb::DB* db_;
  std::unique_ptr<RowBuffer> active_;
  std::shared_ptr<const RowBuffer> frozen_;
  mutable rocksdb::PinnableSlice pinned_;
  mutable std::map<char, std::unique_ptr<DiskRows>> idle_;  // by kind; null while it is in use
  mutable Gaps gaps_;
  mutable EmptyRanges empty_on_disk_{db_};
  mutable uint64_t passed_ = 0;
  mutable std::optional<uint64_t> view_gap_rows_;  // that the running TryView has noted
  int64_t search_credit_ = 0;                      // how many deleted rows FindGapAround may pass
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_TABLES_LAYERED_TABLE_H_
