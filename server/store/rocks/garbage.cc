#include "server/store/rocks/garbage.h"

#include <algorithm>
#include <array>

#include "server/store/rocks/rocks_status.h"

namespace fila::store {
namespace {

using queue::QueueRow;
using queue::RowKind;

// In the order of their keys.
constexpr std::array kPayloadKinds = {RowKind::kLine, RowKind::kContent, RowKind::kLater};
// More than the keys, id and first state that a task has beside its payload.
constexpr uint64_t kBytesBesidePayload = 512;
// To free a queue's front, the file in which it ends is rewritten. So wait until that pays.
constexpr uint64_t kFrontBytesMin = uint64_t{32} << 20;
// A deletion hides up to three versions of a task's row. So if a fifth of all rows are deletions, most are garbage.
constexpr uint64_t kRowsPerDeletionMax = 5;

struct Place {
  uint32_t queue = 0;
  uint64_t sequence = 0;
};

Garbage PayloadsBetween(Place from, Place to) {
  Garbage garbage;
  for (const RowKind kind : kPayloadKinds) {
    auto& [first, end] = garbage.ranges.emplace_back();
    SequenceKey(kind, from.queue, from.sequence, &first);
    SequenceKey(kind, to.queue, to.sequence, &end);
  }
  return garbage;
}

std::vector<rocksdb::Range> RangesOf(const Garbage& garbage) {
  std::vector<rocksdb::Range> ranges;
  ranges.reserve(garbage.ranges.size());
  for (const auto& [first, end] : garbage.ranges) ranges.emplace_back(first, end);
  return ranges;
}

uint64_t LiveBytes(const QueueRow& queue) { return queue.bytes + queue.tasks() * kBytesBesidePayload; }

// Long payloads stay in their place while their tasks are in the history.
uint64_t KeptBytes(const QueueRow& queue) { return queue.history.apart_bytes; }

// After a purge, the counters are zero long before the rows are deleted.
bool IsBeingSwept(const QueueRow& queue) { return queue.oldest < queue.removed_below; }

// 0 unless at least half is garbage.
uint64_t GarbageBytes(uint64_t on_disk, uint64_t live) { return on_disk >= 2 * live ? on_disk - live : 0; }

}  // namespace

bool GarbageCollector::MayHave(uint64_t bytes_min) const {
  uint64_t bytes = 0;
  return db_->GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes) && bytes >= bytes_min;
}

uint64_t GarbageCollector::BytesOnDisk(const Garbage& garbage) const {
  uint64_t sum = 0;
  for (const rocksdb::Range& range : RangesOf(garbage)) {
    uint64_t bytes = 0;
    if (db_->GetApproximateSizes(&range, 1, &bytes).ok()) sum += bytes;
  }
  return sum;
}

std::vector<Garbage> GarbageCollector::FindPayloads(std::vector<QueueRow> queues, uint64_t bytes_min) const {
  std::sort(queues.begin(), queues.end(), [](const QueueRow& a, const QueueRow& b) { return a.number < b.number; });
  std::vector<Garbage> found;
  Search(0, queue::kLanesFrom, queues, bytes_min, &found);
  return found;
}

void GarbageCollector::Search(uint32_t first, uint32_t end, std::span<const QueueRow> queues, uint64_t bytes_min,
                              std::vector<Garbage>* found) const {
  Garbage garbage = PayloadsBetween({.queue = first}, {.queue = end});
  const uint64_t on_disk = BytesOnDisk(garbage);
  if (on_disk < bytes_min) return;
  uint64_t live = 0;
  for (const QueueRow& queue : queues) live += LiveBytes(queue) + KeptBytes(queue);
  if (std::none_of(queues.begin(), queues.end(), IsBeingSwept)) garbage.bytes = GarbageBytes(on_disk, live);
  if (garbage.bytes < bytes_min && end - first == 1) garbage = FrontOf(queues.front());
  if (garbage.bytes >= bytes_min) return found->push_back(std::move(garbage));
  if (end - first == 1) return;
  const uint32_t middle = first + (end - first) / 2;
  const auto upper = std::partition_point(queues.begin(), queues.end(),
                                          [middle](const QueueRow& queue) { return queue.number < middle; });
  Search(first, middle, {queues.begin(), upper}, bytes_min, found);
  Search(middle, end, {upper, queues.end()}, bytes_min, found);
}

// A backlog is drained from its front. So that part can be freed long before half of the queue is gone.
Garbage GarbageCollector::FrontOf(const QueueRow& queue) const {
  const bool swept = IsBeingSwept(queue);
  Garbage front =
      PayloadsBetween({.queue = queue.number}, {.queue = queue.number, .sequence = swept ? queue.oldest : queue.head});
  front.queue = queue.number;
  front.tasks =
      swept ? 0 : queue.leased + queue.delayed + queue.dead + queue.returned + queue.rotation.tasks + queue.laned;
  const auto measured = front_task_bytes_.find(queue.number);
  const uint64_t task_bytes = std::max(LiveBytes(queue) / std::max<uint64_t>(queue.tasks(), 1),
                                       measured == front_task_bytes_.end() ? 0 : measured->second);
  front.bytes = GarbageBytes(BytesOnDisk(front), front.tasks * task_bytes + KeptBytes(queue));
  if (front.bytes < kFrontBytesMin) front.bytes = 0;
  return front;
}

void GarbageCollector::FindOtherRows(uint64_t bytes_min, std::vector<Garbage>* found) const {
  Garbage garbage;
  std::string first(1, '\0');
  for (const RowKind kind : kPayloadKinds) {
    garbage.ranges.emplace_back(first, std::string(1, static_cast<char>(kind)));
    first.front() = static_cast<char>(static_cast<char>(kind) + 1);
  }
  garbage.ranges.emplace_back(first, "\xff");
  garbage.bytes = BytesOnDisk(garbage) / 2;
  if (garbage.bytes < bytes_min) return;
  const std::vector<rocksdb::Range> ranges = RangesOf(garbage);
  rocksdb::TablePropertiesCollection files;
  if (!db_->GetPropertiesOfTablesInRange(db_->DefaultColumnFamily(), ranges.data(), ranges.size(), &files).ok()) return;
  uint64_t rows = 0;
  uint64_t deletions = 0;
  for (const auto& [name, file] : files) {
    rows += file->num_entries;
    deletions += file->num_deletions;
  }
  if (deletions * kRowsPerDeletionMax >= rows) found->push_back(std::move(garbage));
}

absl::Status GarbageCollector::Collect(const Garbage& garbage) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  // Files are added at the lowest level that has room for them, deletions included.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  for (const rocksdb::Range& range : RangesOf(garbage)) {
    uint64_t bytes = 0;
    if (db_->GetApproximateSizes(&range, 1, &bytes).ok() && bytes == 0) continue;
    const rocksdb::Status status = db_->CompactRange(options, &range.start, &range.limit);
    if (status.IsManualCompactionPaused()) break;
    if (!status.ok()) return ToStatus(status, "compact");
  }
  const uint64_t kept = BytesOnDisk(garbage);
  if (garbage.tasks != 0 && kept > garbage.bytes) {
    front_task_bytes_[garbage.queue] = kept / garbage.tasks;
  } else {
    front_task_bytes_.erase(garbage.queue);
  }
  return absl::OkStatus();
}

}  // namespace fila::store
