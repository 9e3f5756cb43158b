// Rule 18: attempts end, tasks die after too many, and redrives bring them back.
#include "common/base/invariant.h"
#include "server/queue/machine/state/task_events.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/row_options.h"
#include "server/queue/rules/first_release.h"
#include "server/queue/rules/resuming.h"
#include "server/queue/rules/retry_delay.h"

namespace fila::queue {

void TaskMachine::EndAttempt(CachedQueue* queue, std::string_view task_id, TaskRow* row, const EndOfAttempt& how) {
  if (row->lacked_room && !how.reject) return Postpone(queue, task_id, row);
  states_.RememberAttempt(*queue, *row, how);
  NoteTime(*queue, TaskPhase::kRan, row->leased_us);
  const bool dies = Blame(queue, how.end, *row) || how.reject;
  const uint32_t attempts = row->attempt - row->attempts_forgiven;
  row->resumes = how.end == AttemptEnd::kExpired && row->advanced && HasAttemptsToSpare(*queue, attempts);
  states_.Leave(queue, row);
  row->takes_late_ack =
      (how.end != AttemptEnd::kTimedOut || row->no_retry) && entry_.version >= kApplyVersionOfLateAcks;
  switch (how.end) {
    case AttemptEnd::kNacked:
      row->last_end = LeaseEnd::kNacked;
      KeepNewest(row->token, kNacksKeptMax, &row->nacked);
      ++hints_.counts.nacked;
      break;
    case AttemptEnd::kExpired:
    case AttemptEnd::kTimedOut:
      row->last_end = LeaseEnd::kExpired;
      ++hints_.counts.expired;
      break;
    case AttemptEnd::kTooLate:
      FILA_INVARIANT(false, "a task without a lease has an attempt that ends");
  }
  NoteEvent(*queue, attempts == 1 ? TaskEvent::kFailedFirst : TaskEvent::kFailedAgain, hints_);
  if (dies) return states_.MarkDead(queue, task_id, row);
  row->suspicion = SuspicionAfter(*queue, how.end, *row);
  const int64_t first_us = queue->settings.retry_delay_us();
  const int64_t most_us = queue->settings.retry_delay_max_us();
  const bool timed_out = how.end == AttemptEnd::kTimedOut && entry_.version >= kApplyVersionOfTimeoutDelays;
  int64_t delay_us = std::max(DoubledDelay(first_us, most_us, attempts), timed_out ? Backoff(0, 0, attempts) : 0);
  if ((how.backoff || timed_out) && entry_.version >= kApplyVersionOfBackoffs) {
    const bool fixed = first_us > 0 && most_us == 0 && entry_.version < kApplyVersionOfLeastDelays;
    delay_us = VariedDelay(fixed ? first_us : Backoff(first_us, most_us, attempts), row->token);
  } else if (how.delay_us >= delay_us) {
    delay_us = how.delay_us;
  } else if (entry_.version >= kApplyVersionOfVariedDelays) {
    delay_us = VariedDelay(delay_us, row->token);
  }
  states_.ReturnToQueue(queue, task_id, row, Later(entry_.now_us, delay_us));
}

bool TaskMachine::Blame(CachedQueue* queue, AttemptEnd end, const TaskRow& row) {
  const bool was_suspect = row.suspicion != Suspicion::kNone;
  const bool last = IsLastAttempt(*queue, row, row.attempt);
  if (end == AttemptEnd::kNacked || entry_.version < kApplyVersionOfSuspects) return last;
  const bool had_company = queue->row.leased > 1 || queue->row.silence_us > row.leased_us;
  queues_.Touch(queue);
  queue->row.silence_us = entry_.now_us;
  return last && (was_suspect || !had_company || queue->settings.max_attempts() == 1);
}

// A time limit usually ends a handler that hangs, whose worker lives. But it may come before the lease of a dead worker
// would expire, so the last attempt is watched.
Suspicion TaskMachine::SuspicionAfter(const CachedQueue& queue, AttemptEnd end, const TaskRow& row) const {
  if (end == AttemptEnd::kNacked || row.resumes || entry_.version < kApplyVersionOfSuspects) return Suspicion::kNone;
  if (end == AttemptEnd::kExpired) return Suspicion::kExpired;
  return IsLastAttempt(queue, row, row.attempt + 1) ? Suspicion::kTimedOut : Suspicion::kNone;
}

// A redrive of the oldest tasks finds other tasks each time, so a repeat must not be done again.
void TaskMachine::Redrive(const storage::v1::RedriveCommand& command, CommandResult* result) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return result->mutable_redrive()->set_queue_unknown(true);
  // A caller's request id has no control characters.
  const std::string request = command.request_id() + (command.part() == 0 ? "" : "\n" + std::to_string(command.part()));
  if (repeats_.FindOutcome(queue, request, CommandResult::kRedrive, result)) return;
  storage::v1::RedriveOutcome* outcome = result->mutable_redrive();
  if (command.task_ids().empty()) {
    RedriveOldest(queue, std::min(command.max_tasks(), kRedriveTasksMax), outcome);
  } else {
    RedriveNamed(queue, command, outcome);
  }
  outcome->set_dead(queue->row.dead);
  if (command.has_next() && entry_.version >= kApplyVersionOfRedrivePages) outcome->set_next(command.next());
  if (IsOfFirstRelease(entry_.version)) return;
  queues_.Touch(queue);
  repeats_.KeepOutcome(queue, request, *result);
}

void TaskMachine::RedriveNamed(CachedQueue* queue, const storage::v1::RedriveCommand& command,
                               storage::v1::RedriveOutcome* outcome) {
  const bool bounded = command.max_bytes() > 0 && entry_.version >= kApplyVersionOfBoundedPayloads;
  uint64_t bytes = 0;
  for (const std::string& task_id : command.task_ids()) {
    TaskRow row;
    if (bounded && bytes > command.max_bytes()) {
      outcome->set_left(outcome->left() + 1);
    } else if (!states_.Find(*queue, task_id, &row)) {
      outcome->set_not_found(outcome->not_found() + 1);
    } else if (row.state != TaskState::kDead) {
      outcome->set_not_dead(outcome->not_dead() + 1);
    } else {
      bytes += row.content_bytes;
      const auto delay_us =
          static_cast<int64_t>(command.redriven_before() + outcome->redriven()) * command.interval_us();
      if (command.has_to() && !Move(queue, task_id, &row, command.to(), delay_us)) {
        outcome->set_refused(outcome->refused() + 1);
        continue;
      }
      if (!command.has_to()) states_.Revive(queue, task_id, &row, Later(entry_.now_us, delay_us));
      outcome->set_redriven(outcome->redriven() + 1);
    }
  }
}

void TaskMachine::RedriveOldest(CachedQueue* queue, size_t tasks_max, storage::v1::RedriveOutcome* outcome) {
  const size_t wanted = std::min<size_t>(tasks_max, queue->row.dead);
  if (wanted == 0) return;
  std::vector<std::string> task_ids;
  SequenceKey(RowKind::kDead, queue->row.number, queue->row.dead_from, &key_);
  SequenceKey(RowKind::kDead, queue->row.number, kNoSequence, &end_key_);
  ledger_.Scan(key_, end_key_, [&](auto, auto value) {
    task_ids.emplace_back(value);
    return task_ids.size() < wanted;
  });
  FILA_INVARIANT(task_ids.size() == wanted, "a queue has fewer dead tasks than it counts");
  uint64_t last = 0;
  for (const std::string& task_id : task_ids) {
    TaskRow row;
    const bool known = states_.Find(*queue, task_id, &row);
    FILA_INVARIANT(known && row.state == TaskState::kDead, "a dead task's row outlived it");
    last = row.sequence;
    states_.Revive(queue, task_id, &row, entry_.now_us);
  }
  if (queue->row.dead != 0) queue->row.dead_from = last + 1;
  outcome->set_redriven(task_ids.size());
}

bool TaskMachine::Move(CachedQueue* queue, std::string_view task_id, TaskRow* row,
                       const storage::v1::EnqueueCommand& to, int64_t delay_us) {
  std::string content_bytes;
  std::string lane_bytes;
  const LaneRow lane = row->lane == 0 ? LaneRow() : rules_.ReadLane(row->lane, &lane_bytes);
  EnqueueView moved;
  moved.queue = to.queue();
  moved.dedup_window_us = to.dedup_window_us();
  moved.max_attempts = to.max_attempts();
  TaskToAddView& task = moved.tasks.emplace_back();
  task.task_id = task_id;
  task.redriven = row;
  task.delay_us = delay_us;
  task.priority = lane.priority;
  task.group = lane.group;
  CopyOptionsToView(*row, &task);
  std::string_view content = FindContent(ledger_.table(), queue->row.number, *row, &key_, &content_bytes);
  const TraceView trace = TakeTrace(&content);
  task.traceparent = trace.parent;
  task.tracestate = trace.state;
  task.deferred = true;
  task.payload = ReadContent(content, [&](std::string_view name, std::string_view value) {
    moved.headers.push_back({name, value});
  });
  task.headers_size = moved.headers.size();
  storage::v1::EnqueueOutcome added;
  enqueuer_.Enqueue(moved, &added);
  if (!added.exceptions().empty()) return false;  // even a task with the same content is another one
  states_.MoveOut(queue, task_id, row);
  ++hints_.counts.redriven;
  return true;
}

}  // namespace fila::queue
