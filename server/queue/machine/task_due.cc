// Rule 18: handles the rows that are due at an entry's cluster time.
#include <algorithm>
#include <utility>

#include "common/invariant.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// One row lists many ended tasks to forget, which is cheaper than a row for each.
constexpr size_t kForgetGroupMax = 64;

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

}  // namespace

void TaskMachine::HandleDue() {
  int left = kDueRowsPerBatchMax;
  const bool planted = Planted(PlantedBug::kExpiryNotReplicated) && results_ == Results::kNone;
  if (now_us_ >= meta_.lease_floor_us && !planted) left -= ExpireLeases(left);
  left -= EndDelays(left);
  left -= ExpireTasks(left);
  ForgetEnded(left, now_us_);
  gates_.HandleDue();
  Sweep();
}

int TaskMachine::ExpireLeases(int rows_max) {
  if (deadlines_.earliest_us() > now_us_) return 0;
  int rows = 0;
  const DueRows due = CollectDue(ledger_, RowKind::kLeaseDue, deadlines_.earliest_us(), now_us_,
                                 [&](auto) { return rows < rows_max && ++rows > 0; });
  for (const auto& [key, value] : due.rows) {
    const TaskName name = DecodeTaskName(value);
    CachedQueue* queue = queues_.Find(name.queue);
    TaskRow row;
    const bool known = FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row);
    FILA_INVARIANT(known && row.state == TaskState::kLeased, "a deadline outlived its lease");
    if (IsRemoved(queue->row, row)) {
      DeleteRemoved(queue, name.task_id);
      continue;
    }
    EndAttempt(queue, name.task_id, &row,
               {.end = row.at_time_limit ? AttemptEnd::kTimedOut : AttemptEnd::kExpired,
                .reason = row.at_time_limit ? "timed out" : "",
                .delay_us = 0});
    const bool requeued = row.state == TaskState::kReady || row.state == TaskState::kDelayed;
    if (requeued) requeued_.push_back({queue->name, std::string(name.task_id), row.attempt});
  }
  deadlines_.Correct(due.next_us);
  return rows;
}

int TaskMachine::EndDelays(int rows_max) {
  if (meta_.delay_due_us > now_us_) return 0;
  int rows = 0;
  const DueRows due = CollectDue(ledger_, RowKind::kDelayDue, meta_.delay_due_us, now_us_,
                                 [&](auto) { return rows < rows_max && ++rows > 0; });
  for (const auto& [key, value] : due.rows) {
    const TaskName name = DecodeTaskName(value);
    CachedQueue* queue = queues_.Find(name.queue);
    TaskRow row;
    const bool known = FindRows(ledger_.table(), name.queue, name.task_id, &key_, &row_bytes_, &row);
    FILA_INVARIANT(known && row.state == TaskState::kDelayed, "a delay outlived its task");
    if (IsRemoved(queue->row, row)) {
      DeleteRemoved(queue, name.task_id);
      continue;
    }
    LeaveState(queue, &row);
    MakeReady(queue, name.task_id, &row);
  }
  meta_.delay_due_us = due.next_us;
  return rows;
}

int TaskMachine::ExpireTasks(int rows_max) {
  if (meta_.expiry_due_us > now_us_) return 0;
  int rows = 0;
  const DueRows due = CollectDue(ledger_, RowKind::kExpiryDue, meta_.expiry_due_us, now_us_,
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
      DeleteRemoved(queue, name.task_id);
    } else if (row.state == TaskState::kLeased) {
      ledger_.Delete(key);  // its worker may finish it; otherwise it ends when it returns
    } else {
      LeaveState(queue, &row);
      EndTooLate(queue, name.task_id, &row);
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
    for (const std::string_view name : row.names) ledger_.Delete(NameKey(row.kind, row.queue, name, &key_));
    if (row.kind == RowKind::kQueue) LookAtQueue(row.queue, DueTimeOf(key));
    const bool has_history =
        row.kind == RowKind::kKept && ledger_.Get(NumberKey(RowKind::kQueueName, row.queue, &key_), &value_);
    if (has_history) queues_.Touch(queues_.Find(row.queue));  // the end of the entry looks at it
    ledger_.Delete(key);
  }
  meta_.forget_due_us = due.next_us;
  return tasks;
}

void TaskMachine::ScheduleForgetting() {
  uint64_t group = 0;
  ForgetLater(kNoQueue, RowKind::kOutcome, kOutcomeKeptUs, &outcomes_, &group);
  ForgetLater(kNoQueue, RowKind::kRefusal, kRefusalKeptUs, &set_refusals_, &group);
  for (CachedQueue* queue : queues_.changed()) {
    const int64_t window_us = queue->settings.dedup_window_us() / (Planted(PlantedBug::kDedupWindowCutShort) ? 2 : 1);
    ForgetLater(queue->row.number, RowKind::kTask, window_us, &queue->ended, &group);
    ForgetLater(queue->row.number, RowKind::kTask, std::max(window_us, kKeyedIdKeptUs), &queue->ended_keyed, &group);
    const int64_t removed_window_us = queue->ids_taken_until_us(queue->row.removed_us) - now_us_;
    ForgetLater(queue->row.number, RowKind::kTask, removed_window_us, &queue->removed, &group);
    ForgetLater(queue->row.number, RowKind::kOutcome, kOutcomeKeptUs, &queue->outcomes, &group);
    ForgetLater(queue->row.number, RowKind::kRefusal, kRefusalKeptUs, &queue->refused, &group);
  }
}

void TaskMachine::ForgetLater(uint32_t queue, RowKind kind, int64_t window_us, std::vector<std::string>* names,
                              uint64_t* group) {
  const int64_t due_us = Later(now_us_, window_us);
  for (size_t at = 0; at < names->size(); ++*group) {
    value_.clear();
    RowWriter writer(&value_);
    writer.Byte(static_cast<uint8_t>(kind));
    writer.Varint(queue);
    for (size_t i = 0; i < kForgetGroupMax && at < names->size(); ++i) writer.String((*names)[at++]);
    // An entry is too small to contain 2^20 tasks, so the groups of two entries never share a key.
    ledger_.Put(DueKey(RowKind::kForgetDue, due_us, index_ << 20 | *group, &key_), value_);
    meta_.forget_due_us = std::min(meta_.forget_due_us, due_us);
  }
  names->clear();
}

}  // namespace fila::queue
