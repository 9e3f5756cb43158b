// Keeps the rows of queues in memory. Each is read once, and written once per entry, no matter how many of its tasks
// changed.
#ifndef FILA_SERVER_QUEUE_ROWS_QUEUE_CACHE_H_
#define FILA_SERVER_QUEUE_ROWS_QUEUE_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "fila/storage/v1/queue.pb.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// Beyond this number, the cache is emptied.
inline constexpr size_t kQueuesCachedMax = 20'000;

struct CachedQueue {
  bool deleted() const { return IsDeletedQueue(name); }
  bool dormant() const { return name.starts_with(DormantQueueName("")); }
  // When the ids of tasks that ended at `ended_us` are free again.
  int64_t ids_taken_until_us(int64_t ended_us) const { return Later(ended_us, settings.dedup_window_us()); }

  std::string name;
  QueueRow row;
  storage::v1::QueueSettings settings;
  // No suspect has a key below this. Saves a search over those that were leased.
  std::string suspects_from;
  // Only for the hints: workers that were too busy for the next suspect.
  std::set<std::string> passed_over;
  int64_t opens_us = 0;  // the same: when the rate of one of its groups next allows a delivery
  bool changed = false;  // since the last WriteChanged
  // To forget later: tasks that this entry ended, requests whose outcomes it stored, and tasks that it refused.
  std::vector<std::string> ended;
  std::vector<std::string> ended_keyed;  // those with a replace_key
  std::vector<std::string> removed;      // earlier, with all other tasks of the queue
  std::vector<std::string> outcomes;
  std::vector<std::string> refused;
  std::vector<std::string> calls;       // names of rows of kind kCall: those that had added a task
  std::vector<std::string> duplicates;  // and the others
  uint64_t history_credit = 0;  // how many old tasks this entry may take out of the history, for those that it added
};

// The duration of the leases that a LeaseCommand or ExtendCommand asks for.
template <typename Command>
int64_t LeaseDuration(const CachedQueue& queue, const Command& command) {
  const int64_t of_queue = queue.settings.lease_duration_us();
  return command.default_duration() && of_queue > 0 ? of_queue : command.lease_duration_us();
}

// For a new task that asks for `ttl_us`; 0: it never expires.
inline int64_t TimeToLive(const CachedQueue& queue, int64_t ttl_us) {
  return ttl_us > 0 ? ttl_us : queue.settings.default_ttl_us();
}

// How long an attempt of the task may take; 0: any time.
inline int64_t TimeLimit(const CachedQueue& queue, const TaskRow& row) {
  return row.time_limit_us != 0 ? row.time_limit_us : queue.settings.time_limit_us();
}

// Not thread-safe. Pointers are valid until WriteChanged.
class QueueCache {
 public:
  explicit QueueCache(Ledger* ledger) : ledger_(ledger) {}

  // Null if there is no such queue.
  CachedQueue* Find(std::string_view name);
  // The queue that knows the task ids for this name, which may be a dormant one. Null if there is none.
  CachedQueue* FindEvenDormant(std::string_view name);
  // The queue must exist.
  CachedQueue* Find(uint32_t number);
  // `row` contains the queue's number.
  CachedQueue* Create(std::string_view name, const QueueRow& row, const storage::v1::StoredQueueSettings& settings);
  storage::v1::StoredQueueSettings ReadSettings(const CachedQueue& queue);
  void ChangeSettings(CachedQueue* queue, const storage::v1::StoredQueueSettings& settings);
  // No other queue may have the new name.
  void Rename(CachedQueue* queue, std::string name);
  // Deletes what is left of a deleted queue.
  void Forget(CachedQueue* queue);

  // Call this before changing a queue's row or lists.
  void Touch(CachedQueue* queue);
  // The queues touched since the last WriteChanged, in order.
  const std::vector<CachedQueue*>& changed() const { return changed_; }
  void WriteChanged();

 private:
  CachedQueue* Add(std::string_view name, const QueueRow& row);

  Ledger* ledger_;
  // Never iterate over these: their order differs between nodes.
  std::unordered_map<std::string, std::unique_ptr<CachedQueue>> by_name_;
  std::unordered_map<uint32_t, CachedQueue*> by_number_;
  std::vector<CachedQueue*> changed_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_QUEUE_CACHE_H_
