#include "server/store/tables/empty_ranges.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/store/rocks/file_kinds.h"
#include "server/store/rocks/rocks_slice.h"

namespace fila::store {
namespace {

// So the credit goes to the keys that miss most often.
constexpr uint64_t kMissesPerSearchMin = 32;
constexpr size_t kEmptyRangesMax = 1024;
// A search gives up in a direction where it has to pass more deleted rows.
constexpr uint64_t kPassedDeletionsMax = 256;

}  // namespace

bool EmptyRanges::Contain(std::string_view key) const {
  const auto range = starts_.upper_bound(key);
  return range != starts_.end() && range->second <= key;
}

void EmptyRanges::OnMissed(std::string_view key) {
  credit_ = std::min(credit_ + 1, kCreditMax);
  if (++misses_ % kMissesPerSearchMin != 0 || credit_ < kSearchPrice || starts_.size() >= kEmptyRangesMax) return;
  credit_ -= kSearchPrice;
  SearchAround(key);
}

// A failed read only ends the search. The lookups that need these rows will report it.
void EmptyRanges::SearchAround(std::string_view key) {
  const std::string kind(1, key.front());
  const std::string next_kind(1, static_cast<char>(key.front() + 1));
  const rocksdb::Slice lowest = ToSlice(kind);
  const rocksdb::Slice highest = ToSlice(next_kind);
  rocksdb::ReadOptions options = ReadingOnly(key.front());
  options.iterate_lower_bound = &lowest;
  options.iterate_upper_bound = &highest;
  options.max_skippable_internal_keys = kPassedDeletionsMax;
  options.background_purge_on_iterator_cleanup = true;
  const std::unique_ptr<rocksdb::Iterator> rows(db_->NewIterator(options));

  rows->Seek(ToSlice(key));
  if (!rows->status().ok()) return;
  std::string end = rows->Valid() ? rows->key().ToString() : next_kind;
  rows->SeekForPrev(ToSlice(key));
  std::string start = rows->Valid() ? rows->key().ToString() + '\0' : kind;
  if (!rows->status().ok()) start = key;
  // An earlier search can have found a part of this range.
  starts_.erase(starts_.upper_bound(start), starts_.upper_bound(end));
  starts_.emplace(std::move(end), std::move(start));
}

}  // namespace fila::store
