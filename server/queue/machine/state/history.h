// Keeps the ended tasks of the queues that ask for it, until they are too old or too many
// (docs/internals/task-rules.md).
//
// Long content and attempts stay in their rows, so keeping a task copies little. The oldest tasks go at the end of the
// entry that adds new ones, and in sweeps if that is not enough. A row of kind kForgetDue wakes an idle queue for that.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_HISTORY_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_HISTORY_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/rows/kept_row.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// Not thread-safe.
class History {
 public:
  History(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, DeliveryRules& rules)
      : entry_(entry), ledger_(ledger), meta_(meta), queues_(queues), rules_(rules) {}

  // Whether the queue keeps this task when it ends.
  bool Wants(const CachedQueue& queue, const TaskRow& row) const;
  // Call this before any of the task's rows is deleted. Those of kinds kContent and kFollowUp then belong to the
  // history, and so do its attempts.
  void Keep(CachedQueue* queue, std::string_view task_id, const TaskRow& row, LeaseEnd end);

  // Takes about `tasks_max` tasks out, if they must go. Stops when the entry's work has reached `until`. Returns true
  // if no more must go; it has then planned a wake-up.
  bool Trim(CachedQueue* queue, uint64_t tasks_max, const Work& until);

  // Returns how many of the tasks are gone now, so a repeat has the same outcome.
  uint64_t Erase(const storage::v1::EraseCommand& command);

 private:
  storage::v1::KeptEnd EndOf(const CachedQueue& queue, const TaskRow& row, LeaseEnd end) const;
  // Gives the content a place of its own, because the task that replaces this one takes over its place.
  void MoveContent(const CachedQueue& queue, TaskRow* task, KeptRow* kept);
  bool HasSurplus(const CachedQueue& queue) const;
  // Looks at the `numbers` lowest numbers. Returns how many tasks it found.
  uint64_t TrimOldest(CachedQueue* queue, uint64_t numbers);
  void PlanWakeUp(CachedQueue* queue);
  void Remove(CachedQueue* queue, uint64_t number, const KeptRow& kept);
  // The row that recognises repeats of a task has its result too.
  void EraseResult(const CachedQueue& queue, const KeptRow& kept);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  DeliveryRules& rules_;
  std::string task_;
  std::string lane_;
  std::string content_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_HISTORY_H_
