// Operators cancel tasks, or run delayed ones at once (docs/TASK-RULES.md, Operators).
#include <algorithm>
#include <utility>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/attempts.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/views.h"

namespace fila::queue {

void TaskMachine::Cancel(const storage::v1::CancelCommand& command, storage::v1::TasksOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return;
  const auto& states = command.states();
  for (const storage::v1::SeenTask& seen : command.tasks()) {
    TaskRow row;
    if (!FindTask(*queue, seen.task_id(), &row) || row.sequence != seen.place()) continue;
    if (row.state == TaskState::kEnded) {
      // Usually by the same command: it is in the log twice if the leader died before it answered.
      if (row.last_end == LeaseEnd::kCancelled && row.replaced_by.empty()) outcome->set_changed(outcome->changed() + 1);
      continue;
    }
    if (!states.empty() && std::find(states.begin(), states.end(), StateOf(row)) == states.end()) continue;
    LeaveState(queue, &row);
    --meta_.task_count;
    ++counts_.cancelled;
    EndTask(queue, seen.task_id(), &row, LeaseEnd::kCancelled);
    outcome->set_changed(outcome->changed() + 1);
  }
}

void TaskMachine::RunDelayed(const storage::v1::RunCommand& command, storage::v1::TasksOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return;
  for (const storage::v1::SeenTask& seen : command.tasks()) {
    TaskRow row;
    if (!FindTask(*queue, seen.task_id(), &row) || row.sequence != seen.place()) continue;
    if (row.state == TaskState::kDead || row.last_end == LeaseEnd::kCancelled) continue;
    const bool waits = row.state == TaskState::kDelayed && row.due_us == seen.due_us();
    if (waits) {
      LeaveState(queue, &row);
      MakeReady(queue, seen.task_id(), &row);
    }
    // A delay that has ended early counts too. Usually the same command ended it, and its answer was lost.
    if (waits || seen.due_us() > now_us_) outcome->set_changed(outcome->changed() + 1);
  }
}

void TaskMachine::LeaveState(CachedQueue* queue, TaskRow* row) {
  queues_.Touch(queue);
  QueueRow& counts = queue->row;
  switch (row->state) {
    case TaskState::kReady:
      --counts.ready;
      if (row->suspicion != Suspicion::kNone) {
        RemoveSuspect(queue, row);
        return ChangeLane(queue, row->lane, [](LaneRow* lane) { --lane->busy; });
      }
      if (row->in_line && row->token == 0) return;  // still in the line
      if (row->position != 0) {
        if (row->lane == 0) return LeaveRotation(counts.number, *row, &counts.rotation, &ledger_);
        --counts.laned;
        return ChangeLane(queue, row->lane, [&](LaneRow* lane) {
          --lane->ready;
          LeaveRotation(row->lane, *row, &lane->rotation, &ledger_);
        });
      }
      if (row->lane != 0) {
        --counts.laned;
        ChangeLane(queue, row->lane, [](LaneRow* lane) { --lane->ready; });
        return lane_heads_.Remove(row->lane, row->sequence);
      }
      if (--counts.returned == 0) counts.returned_from = kNoSequence;
      return ledger_.Delete(SequenceKey(RowKind::kReturned, counts.number, row->sequence, &key_));
    case TaskState::kLeased:
      return DropLease(queue, row);
    case TaskState::kDelayed:
      --counts.delayed;
      if (IsRetry(*row)) ChangeLane(queue, row->lane, [](LaneRow* lane) { --lane->busy; });
      return ledger_.Delete(DueKey(RowKind::kDelayDue, row->due_us, row->sequence, &key_));
    case TaskState::kDead:
      if (--counts.dead == 0) counts.dead_from = kNoSequence;
      return ledger_.Delete(SequenceKey(RowKind::kDead, counts.number, row->sequence, &key_));
    case TaskState::kEnded:
      return;
  }
}

void TaskMachine::EndTask(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end) {
  const bool in_history = history_.Wants(*queue, *row);
  if (in_history) history_.Keep(queue, task_id, *row, end);
  Retire(queue, task_id, row, end, in_history);
}

void TaskMachine::Retire(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end, bool in_history) {
  const uint32_t number = queue->row.number;
  queue->row.bytes -= row->content_bytes;
  sets_.Leave(std::exchange(row->member_of, 0), end);
  debouncer_.Forget(*queue, task_id, row);
  revoker_.Forget({number, task_id}, row);
  ClearExpiry(row);
  ChangeLane(queue, row->lane, [](LaneRow* lane) { --lane->tasks; });
  const RowKind first_row = row->in_line ? RowKind::kLine : RowKind::kLater;
  ledger_.Delete(SequenceKey(first_row, number, row->sequence, &key_));
  if (!in_history) {
    if (row->apart) ledger_.Delete(SequenceKey(RowKind::kContent, number, row->sequence, &key_));
    if (row->follow_up_of != 0) ledger_.Delete(SetNumberKey(RowKind::kFollowUp, row->follow_up_of, &key_));
    if (MayHaveAttempts(*row, end) && apply_version_ >= kApplyVersionOfStackTraces) {
      DeleteAttempts({number, row->sequence}, &ledger_);
    } else if (MayHaveAttempts(*row, end)) {
      ledger_.Delete(SequenceKey(RowKind::kAttempts, number, row->sequence, &key_));  // a read would count as work
    }
  }
  const bool keyed = !row->replace_key.empty() && !IsRemoved(queue->row, *row);
  if ((queue->settings.dedup_window_us() == 0 && !keyed) || queue->deleted()) {
    return ledger_.Delete(TaskKey(number, task_id, &key_));
  }
  row->state = TaskState::kEnded;
  row->last_end = end;
  row->due_us = 0;
  row->lane = 0;
  row->in_line = false;
  row->apart = false;
  row->follow_up_of = 0;
  row->failed_in = 0;
  row->position = 0;
  row->added_after_us = row->max_delay_us = 0;
  row->snooze_reason.clear();
  row->suspicion = Suspicion::kNone;
  PutTask(*queue, task_id, *row);
  (keyed ? queue->ended_keyed : queue->ended).emplace_back(task_id);
}

}  // namespace fila::queue
