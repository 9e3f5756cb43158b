// Ranges of keys in which the disk has no row, so that most lookups of new keys need not ask RocksDB.
//
// Each enqueue looks for its task's id, and RocksDB takes long to say no, even with filters. But generated ids rise
// with time, so they come after all those on disk. Other kinds, such as the running debounce keys, have few rows there.
#ifndef FILA_SERVER_STORE_TABLES_EMPTY_RANGES_H_
#define FILA_SERVER_STORE_TABLES_EMPTY_RANGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "rocksdb/db.h"

namespace fila::store {

// Not thread-safe. Invariant: the ranges don't overlap, and had no row on disk when they were found. So while a frozen
// buffer is being written, look there first, and replace this object before that buffer is dropped.
class EmptyRanges {
 public:
  explicit EmptyRanges(rocksdb::DB* db) : db_(db) {}

  bool Contain(std::string_view key) const;
  // A range has saved a lookup.
  void OnSaved() { credit_ += kSavedCredit; }
  // RocksDB lacks this key, which is in no range. Now and then, this searches for the range around it.
  void OnMissed(std::string_view key);
  uint64_t misses() const { return misses_; }

 private:
  // A search reads from every file of the kind, and random keys gain nothing from it. So searches are paid for: slowly
  // by misses, and quickly by the lookups that earlier ones have saved.
  static constexpr int64_t kSearchPrice = 8192;
  static constexpr int64_t kSavedCredit = 32;
  static constexpr int64_t kCreditMax = 8 * kSearchPrice;

  void SearchAround(std::string_view key);

  rocksdb::DB* db_;
  std::map<std::string, std::string, std::less<>> starts_;  // by their end, which is not a part of the range
  int64_t credit_ = kCreditMax;
  uint64_t misses_ = 0;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_TABLES_EMPTY_RANGES_H_
