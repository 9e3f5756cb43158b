// Owns the rows of tasks. No other class changes a task's state, or how many tasks a queue has in each.
//
// The life of a task (rule 17 of docs/internals/protocol.md, and rule 18 of docs/internals/task-rules.md):
//
//   from             event                                          to
//   (new)            Enqueue                                        ready or delayed
//   delayed          its time comes, Run, Revoke                    ready
//   ready            Lease                                          leased
//   ready            another task with its key is leased            delayed, until that lease ends
//   leased           Ack                                            ended
//   not leased       a late Ack, after an expiry or a Nack          ended
//   leased           Release, a snooze, a failed attempt            ready or delayed
//   leased           a reject, a failed last attempt                dead
//   ready, delayed   its ttl ends                                   dead, or ended with drop_expired
//   not leased       a newer task has its key (debouncer.h)         ended
//   dead             Redrive, or a new call with its id             ready or delayed
//   dead             its retention ends                             ended
//   ended            the dedup window ends                          (forgotten)
//   cancelled        a new call with its id                         (forgotten)
//
// A task keeps its place: when it returns, it is ahead of all tasks that were enqueued after it, unless it waits as a
// suspect (task_picker.h) or keeps coming back (rotation.h). Each lease is an attempt, unless Release or a snooze
// undoes it. After a redrive, attempt numbers continue, but the limit counts from zero.
// Cancel ends a task in any state, and a purge ends all tasks of its queue.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_TASK_STATES_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_TASK_STATES_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/history.h"
#include "server/queue/machine/state/key_index.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/machine/state/lease_book.h"
#include "server/queue/machine/state/memberships.h"
#include "server/queue/machine/state/ready_index.h"
#include "server/queue/machine/state/set_book.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

struct EndOfAttempt {
  AttemptEnd end = AttemptEnd::kExpired;
  std::string_view reason;
  int64_t delay_us = 0;  // that the worker asked for
  bool reject = false;   // don't try again
  std::string_view stack_trace = {};
  bool backoff = false;
};

// Not thread-safe.
class TaskStates {
 public:
  TaskStates(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, Hints& hints, Lanes& lanes,
             ReadyIndex& ready, LeaseBook& leases, SetBook& sets, KeyIndex& keys, History& history)
      : entry_(entry),
        ledger_(ledger),
        meta_(meta),
        queues_(queues),
        hints_(hints),
        lanes_(lanes),
        ready_(ready),
        leases_(leases),
        memberships_(entry, ledger, meta, sets),
        keys_(keys),
        history_(history) {}

  Memberships& memberships() { return memberships_; }

  // Returns false if there is no such task. The row's views are valid until the next call.
  bool Find(const CachedQueue& queue, std::string_view task_id, TaskRow* row) const {
    return FindIn(ledger_.table(), queue, task_id, row);
  }
  bool FindIn(const Table& table, const CachedQueue& queue, std::string_view task_id, TaskRow* row) const;
  // Stores a task that stays in its state.
  void Put(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  // The same for one that may never have been delivered, so that its state can have a copy, or be in the line.
  void Rewrite(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  // Stores a task with a time that comes from its queue's settings, or with 0. It stays in its state.
  void ChangeExpiry(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t expires_us);
  // Adds a task of an older version to the index of retries, if it belongs there. It stays in its state.
  void IndexOldRetry(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  // The same for the counts of its lane.
  void CountOldFailure(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  // Call this while the task is still leased.
  void RememberAttempt(const CachedQueue& queue, const TaskRow& row, const EndOfAttempt& how);

  // Counts a new task, and gives it the last place. Call Add next.
  void CountNew(CachedQueue* queue, TaskRow* row);
  // Writes the rows of that task, which is ready at `due_us`.
  void Add(CachedQueue* queue, const TaskToAddView& task, std::span<const HeaderView> headers, TaskRow* row,
           int64_t due_us);
  // From ready to leased.
  void Lease(CachedQueue* queue, const Candidate& candidate, TaskRow* row, const storage::v1::LeaseCommand& command);
  // From dead to ready, or to delayed until `due_us`. It has no ttl, unless a call has added it `again`.
  void Revive(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us,
              const TaskToAddView* again = nullptr);
  // Deletes a dead task that another queue has taken over.
  void MoveOut(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  // From now on, the tasks of the queue are gone. Plan a sweep for their rows, because there can be millions.
  void RemoveAll(CachedQueue* queue);
  // Deletes the rows of a task that RemoveAll removed.
  void DeleteRemoved(CachedQueue* queue, std::string_view task_id);

  // Takes a task out of its state. Call one of the next seven functions after it.
  void Leave(CachedQueue* queue, TaskRow* row);
  // Returns the task to the queue, at once or at `due_us`. It ends instead if it is too late, or was outrun.
  void ReturnToQueue(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us);
  // Holds it instead while another task with its key is leased.
  void MakeReady(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  void Hold(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t until_us);
  void MarkDead(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  // It was not delivered in time, or is a dead letter that is too old.
  void EndTooLate(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  void EndAsReplaced(CachedQueue* queue, std::string_view task_id, TaskRow* row, std::string_view by);
  // Gives the task to its queue's history, if there is one, and retires it.
  void End(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end);

 private:
  // Call this with the task's new state, before it is stored.
  void UpdateRetryIndex(CachedQueue* queue, std::string_view task_id, TaskRow* row);
  // The part of that which brings the counts of the task's lane up to date.
  void CountInLane(CachedQueue* queue, TaskRow* row);
  void MakeDelayed(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us);
  // Deletes what the task needed to be delivered, and remembers its id until the dedup window ends.
  void Retire(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end, bool in_history);
  // For a task that is added now, and first due at `due_us`.
  void StartTtl(const CachedQueue& queue, const TaskToAddView& task, int64_t due_us, TaskRow* row);
  void SetExpiry(const CachedQueue& queue, std::string_view task_id, int64_t expires_us, TaskRow* row);
  void ClearExpiry(TaskRow* row);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  Hints& hints_;
  Lanes& lanes_;
  ReadyIndex& ready_;
  LeaseBook& leases_;
  Memberships memberships_;
  KeyIndex& keys_;
  History& history_;
  mutable std::string key_;
  std::string value_;
  mutable std::string row_bytes_;
  std::string task_value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_TASK_STATES_H_
