// Rows that are not on disk yet. It replaces RocksDB's memtable, because most rows of a queue are deleted before they
// would reach the disk. Here such a row causes no further work, and each state of a task overwrites the previous one.
#ifndef FILA_SERVER_STORE_TABLES_ROW_BUFFER_H_
#define FILA_SERVER_STORE_TABLES_ROW_BUFFER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"

namespace fila::store {

// Allocates bytes that are freed together with the arena. Large allocations can be freed earlier.
class ByteArena {
 public:
  // Never null.
  char* Allocate(size_t bytes);
  // Gives up an allocation. Only a large one is freed at once.
  void Release(const char* start, size_t bytes);
  size_t allocated() const { return allocated_; }

 private:
  std::vector<std::unique_ptr<char[]>> blocks_;  // each of kBlockBytes
  absl::flat_hash_map<const char*, std::unique_ptr<char[]>> large_;
  size_t used_ = 0;  // bytes of the last block
  size_t allocated_ = 0;
};

struct BufferedRow {
  std::string_view value() const { return {data, size}; }

  char* data = nullptr;
  uint32_t size = 0;
  uint32_t capacity = 0;
  bool deleted = false;  // hides the row in lower layers
  bool fresh = false;    // no lower layer has this row
};

// Keeps scanned kinds of rows (queue::IsScanned) in order, and the others in a hash table. Deletions of scanned kinds
// are kept apart, so that a scan need not pass them. Not thread-safe, but any thread can read once nobody writes.
class RowBuffer {
 public:
  // With assertions on, the tree repeats each comparison three times, unless its keys are Abseil's own views.
  using Ordered = absl::btree_map<absl::string_view, BufferedRow>;
  static absl::string_view ToOrdered(std::string_view key) { return {key.data(), key.size()}; }
  static std::string_view FromOrdered(absl::string_view key) { return {key.data(), key.size()}; }

  // Reserves memory for `rows_expected`, to avoid growing while a call waits.
  explicit RowBuffer(size_t rows_expected) { looked_up_.reserve(rows_expected); }
  RowBuffer(const RowBuffer&) = delete;
  RowBuffer& operator=(const RowBuffer&) = delete;

  // Null if the buffer has neither the row nor its deletion. Valid until the next write.
  const BufferedRow* Find(std::string_view key) const;
  // Returns the row if the buffer had neither it nor its deletion, so that the caller can mark it as fresh.
  BufferedRow* Put(std::string_view key, std::string_view value);
  // Returns false if the row leaves no trace, because no lower layer has it.
  bool Delete(std::string_view key);

  // Rows of the scanned kinds: those that exist, and those that are deleted.
  const Ordered& ordered() const { return ordered_; }
  const Ordered& deleted() const { return deleted_; }
  // All rows, sorted by key.
  std::vector<std::pair<std::string_view, BufferedRow>> Sorted() const;

  size_t looked_up_rows() const { return looked_up_.size(); }
  bool empty() const { return looked_up_.empty() && ordered_.empty() && deleted_.empty(); }
  // Approximate memory use.
  size_t bytes() const;

 private:
  BufferedRow* FindOrAdd(std::string_view key, bool* added);
  std::string_view Keep(std::string_view key);

  ByteArena arena_;
  absl::flat_hash_map<std::string_view, BufferedRow> looked_up_;
  Ordered ordered_;
  Ordered deleted_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_TABLES_ROW_BUFFER_H_
