// Finds and frees the disk space of deleted rows. RocksDB compacts only when new rows push it to, and deletions are
// tiny. So the payloads of a drained queue would stay for as long as nothing is enqueued.
//
// The queues' counters say how much should be on disk, and RocksDB says how much is. A range is compacted once at least
// half of it is garbage, so the work is in proportion to what it frees. A wrong estimate costs time, but no data.
#ifndef FILA_SERVER_STORE_ROCKS_GARBAGE_H_
#define FILA_SERVER_STORE_ROCKS_GARBAGE_H_

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "rocksdb/db.h"
#include "server/queue/rows/rows.h"

namespace fila::store {

// Ranges of keys that are mostly garbage.
struct Garbage {
  std::vector<std::pair<std::string, std::string>> ranges;
  uint64_t bytes = 0;  // estimated
  // Set if the ranges are the front of one queue, which still has this many tasks there.
  uint32_t queue = queue::kNoQueue;
  uint64_t tasks = 0;
};

// One thread; the database outlives this.
class GarbageCollector {
 public:
  explicit GarbageCollector(rocksdb::DB* db) : db_(db) {}

  // Whether the store is large enough to have `bytes_min` of garbage.
  bool MayHave(uint64_t bytes_min) const;
  // The payloads of ended tasks, in pieces of at least `bytes_min`. `queues`: all of them, deleted ones too.
  std::vector<Garbage> FindPayloads(std::vector<queue::QueueRow> queues, uint64_t bytes_min) const;
  // All other rows, such as forgotten task ids. Adds them to `found` if many are deleted.
  void FindOtherRows(uint64_t bytes_min, std::vector<Garbage>* found) const;
  // Compacts the ranges. The deletions must be on disk. Blocks.
  absl::Status Collect(const Garbage& garbage);

 private:
  uint64_t BytesOnDisk(const Garbage& garbage) const;
  // Searches the queue numbers from `first` to before `end`, of which `queues` exist.
  void Search(uint32_t first, uint32_t end, std::span<const queue::QueueRow> queues, uint64_t bytes_min,
              std::vector<Garbage>* found) const;
  Garbage FrontOf(const queue::QueueRow& queue) const;

  rocksdb::DB* const db_;
  // By queue: the size of the tasks that stayed at its front, if they were far larger than its average.
  std::map<uint32_t, uint64_t> front_task_bytes_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_GARBAGE_H_
