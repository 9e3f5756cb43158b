// Rule 18: handles the rows that are due at an entry's cluster time.
#include <utility>

#include "common/base/invariant.h"
#include "server/queue/machine/state/task_events.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// Due rows of one kind.
struct DueRows {
  std::vector<std::pair<std::string, std::string>> rows;  // keys and values
  int64_t next_us = kNever;                               // of the first row that was not taken
};

// Takes rows that are due from `from_us` to `until_us`, until `take(value)` returns false.
template <typename Take>
DueRows CollectDue(const Ledger& ledger, RowKind kind, int64_t from_us, int64_t until_us, const Take& take) {
  DueRows due;
  std::string from;
  std::string to;
  DueKey(kind, from_us, 0, &from);
  // Not counted, because nodes can differ in whether they look for expired leases when there are none.
  ledger.uncounted().Scan(from, DueKey(kind, kNever, kNoSequence, &to), [&](auto key, auto value) {
    const int64_t due_us = DueTimeOf(key);
    if (due_us > until_us || !take(value)) {
      due.next_us = due_us;
      return false;
    }
    due.rows.emplace_back(key, value);
    return true;
  });
  return due;
}

std::string_view ReasonOfSilence(const TaskRow& row) {
  if (row.at_time_limit) return "timed out";
  return row.no_retry ? "its worker was lost while it ran, and it must not run twice" : "";
}

}  // namespace

void TaskMachine::HandleDue(int64_t leases_until_us) {
  int left = kDueRowsPerBatchMax;
  const bool planted = entry_.Planted(PlantedBug::kExpiryNotReplicated) && entry_.results == Results::kNone;
  if (entry_.now_us >= meta_.lease_floor_us && !planted) left -= ExpireLeases(left, leases_until_us);
  left -= EndDelays(left);
  left -= ExpireTasks(left);
  ForgetEnded(left, entry_.now_us);
  gates_.HandleDue();
  sweeper_.Sweep();
}

int TaskMachine::ExpireLeases(int rows_max, int64_t until_us) {
  if (leases_.deadlines().earliest_us() > until_us) return 0;
  int rows = 0;
  const DueRows due = CollectDue(ledger_, RowKind::kLeaseDue, leases_.deadlines().earliest_us(), until_us,
                                 [&](auto) { return rows < rows_max && ++rows > 0; });
  int64_t next_us = due.next_us;
  for (const auto& [key, value] : due.rows) {
    const TaskName name = DecodeTaskName(value);
    CachedQueue* queue = queues_.Find(name.queue);
    TaskRow row;
    const bool known = FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row);
    FILA_INVARIANT(known && row.state == TaskState::kLeased, "a deadline outlived its lease");
    if (IsRemoved(queue->row, row)) {
      states_.DeleteRemoved(queue, name.task_id);
      continue;
    }
    if (leases_.GiveBackSkippedTime(*queue, name.task_id, &row)) {
      states_.Put(*queue, name.task_id, row);
      next_us = std::min(next_us, row.due_us);
      continue;
    }
    NoteEndOfLease(row, row.at_time_limit ? LeaseNews::kTimedOut : LeaseNews::kLost, hints_);
    EndAttempt(queue, name.task_id, &row,
               {.end = row.at_time_limit ? AttemptEnd::kTimedOut : AttemptEnd::kExpired,
                .reason = ReasonOfSilence(row),
                .delay_us = 0,
                .reject = row.no_retry});
    const bool requeued = row.state == TaskState::kReady || row.state == TaskState::kDelayed;
    if (requeued) hints_.requeued.push_back({queue->name, std::string(name.task_id), row.attempt});
  }
  leases_.deadlines().Correct(next_us);
  return rows;
}

int TaskMachine::EndDelays(int rows_max) {
  if (meta_.delay_due_us > entry_.now_us) return 0;
  int rows = 0;
  const DueRows due = CollectDue(ledger_, RowKind::kDelayDue, meta_.delay_due_us, entry_.now_us,
                                 [&](auto) { return rows < rows_max && ++rows > 0; });
  meta_.delay_due_us = due.next_us;  // first, because a task that is held here gets a new time
  for (const auto& [key, value] : due.rows) {
    const TaskName name = DecodeTaskName(value);
    CachedQueue* queue = queues_.Find(name.queue);
    TaskRow row;
    const bool known = FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row);
    FILA_INVARIANT(known && row.state == TaskState::kDelayed, "a delay outlived its task");
    if (IsRemoved(queue->row, row)) {
      states_.DeleteRemoved(queue, name.task_id);
      continue;
    }
    states_.Leave(queue, &row);
    states_.MakeReady(queue, name.task_id, &row);
  }
  return rows;
}

int TaskMachine::ExpireTasks(int rows_max) {
  if (meta_.expiry_due_us > entry_.now_us) return 0;
  int rows = 0;
  const DueRows due = CollectDue(ledger_, RowKind::kExpiryDue, meta_.expiry_due_us, entry_.now_us,
                                 [&](auto) { return rows < rows_max && ++rows > 0; });
  meta_.expiry_due_us = due.next_us;  // first, because a task that dies here can get a new time
  for (const auto& [key, value] : due.rows) {
    const TaskName name = DecodeTaskName(value);
    if (name.queue == kNoQueue) {
      sets_.Look(name.task_id);
      continue;
    }
    CachedQueue* queue = queues_.Find(name.queue);
    TaskRow row;
    const bool known = FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row);
    FILA_INVARIANT(known && row.state != TaskState::kEnded, "an expiry outlived its task");
    if (IsRemoved(queue->row, row)) {
      states_.DeleteRemoved(queue, name.task_id);
    } else if (row.state == TaskState::kLeased) {
      ledger_.Delete(key);  // its worker may finish it; otherwise it ends when it returns
    } else {
      states_.Leave(queue, &row);
      states_.EndTooLate(queue, name.task_id, &row);
    }
  }
  return rows;
}

int TaskMachine::ForgetEnded(int rows_max, int64_t until_us) {
  if (meta_.forget_due_us > until_us) return 0;
  int tasks = 0;
  const DueRows due =
      CollectDue(ledger_, RowKind::kForgetDue, meta_.forget_due_us, until_us, [&](std::string_view value) {
        const auto size = std::max(1, static_cast<int>(DecodeForget(value).names.size()));
        if (size > rows_max - tasks) return false;
        tasks += size;
        return true;
      });
  for (const auto& [key, value] : due.rows) {
    const ForgetRow row = DecodeForget(value);
    for (const std::string_view name : row.names) repeats_.Forget(row.kind, row.queue, name);
    if (row.kind == RowKind::kQueue) queue_book_.WakeUp(row.queue, DueTimeOf(key));
    const bool has_history =
        row.kind == RowKind::kKept && ledger_.Get(NumberKey(RowKind::kQueueName, row.queue, &key_), &value_);
    if (has_history) queues_.Touch(queues_.Find(row.queue));  // the end of the entry looks at it
    ledger_.Delete(key);
  }
  meta_.forget_due_us = due.next_us;
  return tasks;
}

}  // namespace fila::queue
