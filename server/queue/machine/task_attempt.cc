// Rule 18: attempts end, tasks die after too many, and redrives bring them back.
#include <algorithm>
#include <utility>

#include "common/cut_text.h"
#include "common/invariant.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/attempts.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rules/first_release.h"
#include "server/queue/rules/retry_delay.h"

namespace fila::queue {

void TaskMachine::EndAttempt(CachedQueue* queue, std::string_view task_id, TaskRow* row, const EndOfAttempt& how) {
  RememberAttempt(*queue, *row, how);
  NoteTime(*queue, TaskPhase::kRan, row->leased_us);
  const bool dies = Blame(queue, how.end, *row) || how.reject;
  DropLease(queue, row);
  switch (how.end) {
    case AttemptEnd::kNacked:
      row->last_end = LeaseEnd::kNacked;
      KeepNewest(row->token, kNacksKeptMax, &row->nacked);
      ++counts_.nacked;
      break;
    case AttemptEnd::kExpired:
    case AttemptEnd::kTimedOut:
      row->last_end = LeaseEnd::kExpired;
      ++counts_.expired;
      break;
    case AttemptEnd::kTooLate:
      FILA_INVARIANT(false, "a task without a lease has an attempt that ends");
  }
  if (dies) return MarkDead(queue, task_id, row);
  row->suspicion = SuspicionAfter(*queue, how.end, *row);
  const uint32_t attempts = row->attempt - row->attempts_forgiven;
  const int64_t first_us = queue->settings.retry_delay_us();
  const int64_t most_us = queue->settings.retry_delay_max_us();
  const bool timed_out = how.end == AttemptEnd::kTimedOut && apply_version_ >= kApplyVersionOfTimeoutDelays;
  int64_t delay_us = std::max(DoubledDelay(first_us, most_us, attempts), timed_out ? Backoff(0, 0, attempts) : 0);
  if ((how.backoff || timed_out) && apply_version_ >= kApplyVersionOfBackoffs) {
    delay_us = VariedDelay(Backoff(first_us, most_us, attempts), row->token);
  } else if (how.delay_us >= delay_us) {
    delay_us = how.delay_us;
  } else if (apply_version_ >= kApplyVersionOfVariedDelays) {
    delay_us = VariedDelay(delay_us, row->token);
  }
  ReturnToQueue(queue, task_id, row, Later(now_us_, delay_us));
}

// Attempts have a row of their own, so that tasks which succeed at once don't pay for them.
void TaskMachine::RememberAttempt(const CachedQueue& queue, const TaskRow& row, const EndOfAttempt& how) {
  const TaskPlace place{.queue = queue.row.number, .sequence = row.sequence};
  std::string bytes;
  std::vector<AttemptRow> attempts;
  if (row.attempt > 0) attempts = FindAttempts(ledger_.table(), place, &bytes);
  const AttemptRow attempt{.attempt = row.attempt,
                           .end = how.end,
                           .leased_us = row.leased_us == 0 ? now_us_ : row.leased_us,
                           .ended_us = now_us_,
                           .worker_id = row.worker_id,
                           .reason = CutText(how.reason, kAttemptReasonBytesMax),
                           .progress = apply_version_ >= kApplyVersionOfKeptProgress ? row.progress : std::nullopt};
  const std::string_view stack_trace = apply_version_ >= kApplyVersionOfStackTraces ? how.stack_trace : "";
  AddAttempt(place, std::move(attempts), attempt, stack_trace, &ledger_);
}

void TaskMachine::MarkDead(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  const uint64_t set = std::exchange(row->member_of, 0);
  if (sets_.Leave(set, row->last_end)) row->failed_in = set;
  debouncer_.Forget(*queue, task_id, row);
  ClearExpiry(row);
  const int64_t retention_us = queue->settings.dead_retention_us();
  if (retention_us > 0) SetExpiry(*queue, task_id, Later(now_us_, retention_us), row);
  row->state = TaskState::kDead;
  row->suspicion = Suspicion::kNone;
  PutTask(*queue, task_id, *row);
  ledger_.Put(SequenceKey(RowKind::kDead, queue->row.number, row->sequence, &key_), task_id);
  queue->row.dead_from = std::min(queue->row.dead_from, row->sequence);
  ++queue->row.dead;
  ++counts_.dead;
  dead_.push_back({queue->name, std::string(task_id), row->attempt});
}

// A redrive of the oldest tasks finds other tasks each time, so a repeat must not be done again.
void TaskMachine::Redrive(const storage::v1::RedriveCommand& command, CommandResult* result) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return result->mutable_redrive()->set_queue_unknown(true);
  // A caller's request id has no control characters.
  const std::string request = command.request_id() + (command.part() == 0 ? "" : "\n" + std::to_string(command.part()));
  if (FindOutcome(queue->row.number, request, CommandResult::kRedrive, result)) return;
  storage::v1::RedriveOutcome* outcome = result->mutable_redrive();
  if (command.task_ids().empty()) {
    RedriveOldest(queue, std::min(command.max_tasks(), kRedriveTasksMax), outcome);
  } else {
    RedriveNamed(queue, command, outcome);
  }
  outcome->set_dead(queue->row.dead);
  if (command.has_next() && apply_version_ >= kApplyVersionOfRedrivePages) outcome->set_next(command.next());
  if (IsOfFirstRelease(apply_version_)) return;
  queues_.Touch(queue);
  KeepOutcome(queue->row.number, request, *result, &queue->outcomes);
}

void TaskMachine::RedriveNamed(CachedQueue* queue, const storage::v1::RedriveCommand& command,
                               storage::v1::RedriveOutcome* outcome) {
  const bool bounded = command.max_bytes() > 0 && apply_version_ >= kApplyVersionOfBoundedPayloads;
  uint64_t bytes = 0;
  for (const std::string& task_id : command.task_ids()) {
    TaskRow row;
    if (bounded && bytes > command.max_bytes()) {
      outcome->set_left(outcome->left() + 1);
    } else if (!FindTask(*queue, task_id, &row)) {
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
      if (!command.has_to()) Revive(queue, task_id, &row, Later(now_us_, delay_us));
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
    const bool known = FindTask(*queue, task_id, &row);
    FILA_INVARIANT(known && row.state == TaskState::kDead, "a dead task's row outlived it");
    last = row.sequence;
    Revive(queue, task_id, &row, now_us_);
  }
  if (queue->row.dead != 0) queue->row.dead_from = last + 1;
  outcome->set_redriven(task_ids.size());
}

void TaskMachine::Revive(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) {
  LeaveState(queue, row);
  ClearExpiry(row);
  if (row->attempt == 0) ledger_.Delete(SequenceKey(RowKind::kAttempts, queue->row.number, row->sequence, &key_));
  row->attempts_forgiven = row->attempt;
  if (apply_version_ >= kApplyVersionOfFreshRedrives) {
    row->snoozes_forgiven = row->snoozes;
    row->released.clear();
    row->due_us = 0;  // left over if its ttl ended during a delay
  }
  row->member_of = sets_.Rejoin(std::exchange(row->failed_in, 0));
  ++counts_.redriven;
  if (due_us <= now_us_) return MakeReady(queue, task_id, row);
  if (apply_version_ >= kApplyVersionOfSlowRedrives) row->last_end = LeaseEnd::kNone;
  MakeDelayed(queue, task_id, row, due_us);
}

bool TaskMachine::Move(CachedQueue* queue, std::string_view task_id, TaskRow* row,
                       const storage::v1::EnqueueCommand& to, int64_t delay_us) {
  std::string content_bytes;
  std::string lane_bytes;
  const LaneRow lane = row->lane == 0 ? LaneRow() : ReadLane(row->lane, &lane_bytes);
  EnqueueView moved;
  moved.queue = to.queue();
  moved.dedup_window_us = to.dedup_window_us();
  moved.max_attempts = to.max_attempts();
  moved.tasks.push_back({.task_id = task_id, .delay_us = delay_us, .priority = lane.priority, .group = lane.group});
  moved.tasks[0].time_limit_us = row->time_limit_us;
  moved.tasks[0].redriven = row;
  std::string_view content = FindContent(ledger_.table(), queue->row.number, *row, &key_, &content_bytes);
  moved.tasks[0].trace = TakeTrace(&content);
  moved.tasks[0].trace.deferred = true;
  moved.tasks[0].payload = ReadContent(content, [&](std::string_view name, std::string_view value) {
    moved.headers.push_back({name, value});
  });
  moved.tasks[0].headers_size = moved.headers.size();
  storage::v1::EnqueueOutcome added;
  Enqueue(moved, &added);
  if (!added.exceptions().empty()) return false;  // even a task with the same content is another one
  LeaveState(queue, row);
  --meta_.task_count;
  ++counts_.redriven;
  row->replace_key.clear();                                                 // or its id would be kept
  Retire(queue, task_id, row, LeaseEnd::kCancelled, /*in_history=*/false);  // it has not ended, but moved
  // Its id is free here, so that it can come back.
  if (!queue->ended.empty() && queue->ended.back() == task_id) queue->ended.pop_back();
  ledger_.Delete(TaskKey(queue->row.number, task_id, &key_));
  return true;
}

}  // namespace fila::queue
