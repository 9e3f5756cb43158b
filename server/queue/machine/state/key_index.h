// Owns the rows that lead from a replace key to its tasks: the one that waits and can be replaced, the newest one that
// was delivered, the one that is leased, and those that are held until that lease ends. debouncer.h has the rules.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_KEY_INDEX_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_KEY_INDEX_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class KeyIndex {
 public:
  // A row of kind kDelivered.
  struct Delivered {
    uint64_t first_place = 0;  // of the tasks that it has outrun, directly or not, or its own
    std::string task_id;
  };

  KeyIndex(const AppliedEntry& entry, Ledger& ledger) : entry_(entry), ledger_(ledger) {}

  // `task_id` is also set if that task was purged.
  bool FindWaiting(const CachedQueue& queue, std::string_view key, std::string* task_id, TaskRow* row);
  // The size of the task that a new one with this key would replace, if there is one.
  std::optional<uint64_t> BytesOfWaiting(const CachedQueue& queue, std::string_view key);
  bool IsWaiting(const CachedQueue& queue, std::string_view key, std::string_view task_id);
  // The key must have none, because these rows are never overwritten.
  void PutWaiting(const CachedQueue& queue, std::string_view key, std::string_view task_id);
  void DeleteWaiting(const CachedQueue& queue, std::string_view key);

  std::optional<Delivered> FindDelivered(const CachedQueue& queue, std::string_view key);
  void PutDelivered(const CachedQueue& queue, std::string_view key, uint64_t first_place, std::string_view task_id);
  // Whether the task is ready, delayed or leased.
  bool FindLive(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // The same, but also for a dead letter.
  bool FindUnended(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // Whether the task that had this key and place, or one that replaced it, is ready, delayed or leased.
  bool IsUnderWay(const CachedQueue& queue, std::string_view key, uint64_t place);

  // Call this when a task becomes ready or delayed.
  void NoteWaiting(CachedQueue* queue, const TaskRow& row);
  // The task can no longer be replaced. Call this before it is leased.
  void Withdraw(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  // Call this before it dies. It keeps its rows, so that a newer task can still replace or outrun it.
  void NoteDeath(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // Call this before it ends.
  void Forget(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // Until when the task must be held because another one with its key is leased; 0 if it need not.
  int64_t HeldUntilUs(const CachedQueue& queue, const TaskRow& row) const;
  void AddHeld(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // Does nothing unless the task is held.
  void DropHeld(const CachedQueue& queue, TaskRow* row);
  // The id of the oldest task that is held for this key; empty if there is none.
  std::string FirstHeld(const CachedQueue& queue, std::string_view key);
  // Call these when a task has got its token, and when that lease ends.
  void BeginLease(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  void EndLease(CachedQueue* queue, const TaskRow& row);
  // The keys that EndLease has seen since the last call.
  std::vector<std::pair<CachedQueue*, std::string>> TakeFreed() { return std::exchange(freed_, {}); }
  // The keys in ordered queues that NoteWaiting has seen since the last call.
  std::vector<std::pair<CachedQueue*, std::string>> TakeNoted() { return std::exchange(noted_, {}); }

 private:
  bool TakesTurns(const TaskRow& row) const {
    return !row.replace_key.empty() && entry_.version >= kApplyVersionOfHeldKeys;
  }

  const AppliedEntry& entry_;
  Ledger& ledger_;
  std::vector<std::pair<CachedQueue*, std::string>> noted_;
  std::vector<std::pair<CachedQueue*, std::string>> freed_;
  std::string key_;
  std::string value_;
  std::string row_bytes_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_KEY_INDEX_H_
