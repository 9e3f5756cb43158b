#include "server/queue/machine/state/task_states.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/text/cut_text.h"
#include "server/queue/machine/state/task_events.h"
#include "server/queue/rows/attempts.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/revocation_rows.h"
#include "server/queue/rules/first_release.h"

namespace fila::queue {

bool TaskStates::FindIn(const Table& table, const CachedQueue& queue, std::string_view task_id, TaskRow* row) const {
  if (!FindRows(table, queue.row.number, task_id, &key_, &row_bytes_, row)) return false;
  if (!IsRemoved(queue.row, *row) || entry_.Planted(PlantedBug::kPurgeSparesLeases)) return true;
  row->state = TaskState::kEnded;
  row->last_end = LeaseEnd::kCancelled;
  return entry_.now_us < queue.ids_taken_until_us(queue.row.removed_us);
}

void TaskStates::Put(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  ledger_.Put(TaskKey(queue.row.number, task_id, &key_), Encoded(row, &task_value_));
}

void TaskStates::ChangeExpiry(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t expires_us) {
  ClearExpiry(row);
  if (expires_us != 0) SetExpiry(*queue, task_id, expires_us, row);
  row->ttl_of_queue = expires_us != 0 && row->state != TaskState::kDead;
  Rewrite(*queue, task_id, *row);
}

void TaskStates::Rewrite(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  const bool untouched = row.state == TaskState::kReady && row.token == 0;
  if (untouched && row.in_line) {
    std::string bytes;
    ledger_.Get(SequenceKey(RowKind::kLine, queue.row.number, row.sequence, &key_), &bytes);
    task_value_.clear();
    Encode(row, &task_value_);
    value_.clear();
    EncodeFirstRow(task_id, task_value_, &value_);
    ledger_.Delete(key_);  // never overwritten (IsPutOnce)
    return ledger_.Put(key_, value_.append(ContentIn(bytes)));
  }
  Put(queue, task_id, row);
  if (untouched && row.lane != 0) ready_.DropCopy(task_id, row);
}

void TaskStates::IndexOldRetry(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  if (row->in_retry_index || !IsRetriedAfterFailure(*row)) return;
  queues_.Touch(queue);
  UpdateRetryIndex(queue, task_id, row);
  // Older versions didn't count successes. We assume that a tenth of all ended tasks came after the first retry.
  QueueRow& counts = queue->row;
  counts.retries.SetSuccesses((counts.added - std::min(counts.added, counts.tasks())) / 10);
  Put(*queue, task_id, *row);
}

void TaskStates::CountOldFailure(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  if (row->lane == 0 || row->counted != Counted::kNot) return;
  queues_.Touch(queue);
  CountInLane(queue, row);
  Put(*queue, task_id, *row);
}

void TaskStates::CountInLane(CachedQueue* queue, TaskRow* row) {
  if (row->lane == 0 || entry_.version < kApplyVersionOfGroupFailures) return;
  const Counted before = std::exchange(row->counted, Counted::kNot);
  if (row->state == TaskState::kDead) row->counted = Counted::kDead;
  if (IsRetriedAfterFailure(*row)) row->counted = Counted::kRetrying;
  if (row->counted == before) return;
  lanes_.Change(queue, row->lane, [&](LaneRow* lane) {
    if (before != Counted::kNot) --(before == Counted::kDead ? lane->dead : lane->retrying);
    if (row->counted != Counted::kNot) ++(row->counted == Counted::kDead ? lane->dead : lane->retrying);
  });
}

void TaskStates::UpdateRetryIndex(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  CountInLane(queue, row);
  const bool belongs = IsRetriedAfterFailure(*row) && entry_.version >= kApplyVersionOfRetryIndex;
  if (belongs && row->state == TaskState::kDelayed) ++queue->row.retries.delayed;
  if (belongs == std::exchange(row->in_retry_index, belongs)) return;
  SequenceKey(RowKind::kRetrying, queue->row.number, row->sequence, &key_);
  if (belongs) {
    ++queue->row.retries.tasks;
    ledger_.Put(key_, task_id);
  } else {
    if (--queue->row.retries.tasks == 0) queue->row.retries = {};
    ledger_.Delete(key_);
  }
}

// Attempts have a row of their own, so that tasks which succeed at once don't pay for them.
void TaskStates::RememberAttempt(const CachedQueue& queue, const TaskRow& row, const EndOfAttempt& how) {
  const TaskPlace place{.queue = queue.row.number, .sequence = row.sequence};
  std::string bytes;
  std::vector<AttemptRow> attempts;
  if (row.attempt > 0) attempts = FindAttempts(ledger_.table(), place, &bytes);
  const AttemptRow attempt{.attempt = row.attempt,
                           .end = how.end,
                           .leased_us = row.leased_us == 0 ? entry_.now_us : row.leased_us,
                           .ended_us = entry_.now_us,
                           .worker_id = row.worker_id,
                           .reason = CutText(how.reason, kAttemptReasonBytesMax),
                           .progress = entry_.version >= kApplyVersionOfKeptProgress ? row.progress : std::nullopt};
  const bool keeps_trace = entry_.version >= kApplyVersionOfStackTraces && !entry_.disk_critical();
  const std::string_view stack_trace = keeps_trace ? how.stack_trace : "";
  AddAttempt(place, std::move(attempts), attempt, stack_trace, &ledger_);
}

void TaskStates::CountNew(CachedQueue* queue, TaskRow* row) {
  row->sequence = meta_.next_sequence++;
  ++meta_.task_count;
  ++hints_.counts.enqueued;
  NoteEvent(*queue, TaskEvent::kAdded, hints_);
  queues_.Touch(queue);
  queue->row.bytes += row->content_bytes;
  if (row->member != 0) queue->row.had_members = true;
  if (entry_.version >= kApplyVersionOfAddedCounts) ++queue->row.added;
}

void TaskStates::Add(CachedQueue* queue, const TaskToAddView& task, std::span<const HeaderView> headers, TaskRow* row,
                     int64_t due_us) {
  const TraceView trace = TraceOf(task, entry_.version);
  row->lane = lanes_.For(queue, task.priority, task.group);
  // A task with a key can inherit a place behind the head of the line.
  row->in_line = due_us <= entry_.now_us && row->lane == 0 && row->replace_key.empty();
  row->apart = row->content_bytes > kLineContentBytesMax || row->follow_up_of != 0;
  if (row->apart) {
    value_.clear();
    AppendContent(trace, headers, task.payload, &value_);
    ledger_.Put(SequenceKey(RowKind::kContent, queue->row.number, row->sequence, &key_), value_);
  }
  StartTtl(*queue, task, due_us, row);
  task_value_.clear();
  if (row->in_line) {
    ++queue->row.ready;
    value_.clear();
    EncodePlace(row->sequence, &value_);
    ledger_.Put(TaskKey(queue->row.number, task.task_id, &key_), value_);
    Encode(*row, &task_value_);
  }
  value_.clear();
  EncodeFirstRow(task.task_id, task_value_, &value_);
  if (!row->apart) AppendContent(trace, headers, task.payload, &value_);
  const RowKind kind = row->in_line ? RowKind::kLine : RowKind::kLater;
  ledger_.Put(SequenceKey(kind, queue->row.number, row->sequence, &key_), value_);
  lanes_.Change(queue, row->lane, [](LaneRow* lane) { ++lane->tasks; });
  if (!row->in_line) ReturnToQueue(queue, task.task_id, row, due_us);
}

void TaskStates::Lease(CachedQueue* queue, const Candidate& candidate, TaskRow* row,
                       const storage::v1::LeaseCommand& command) {
  queues_.Touch(queue);
  if (!entry_.Planted(PlantedBug::kStartedTaskReplaced)) keys_.Withdraw(*queue, candidate.task_id, *row);
  ready_.Deliver(queue, candidate, row);
  --queue->row.ready;
  ++queue->row.leased;
  ++hints_.counts.leased;
  row->state = TaskState::kLeased;
  row->last_end = LeaseEnd::kNone;
  if (IsOfFirstRelease(entry_.version) || entry_.Planted(PlantedBug::kNackForgottenByNextLease)) row->nacked.clear();
  ++row->attempt;
  row->token = meta_.next_token++;
  row->takes_late_ack = row->no_retry = false;
  row->leased_us = entry_.now_us;
  keys_.BeginLease(*queue, candidate.task_id, *row);
  leases_.SetDeadline(*queue, LeaseDuration(*queue, command), row);
  row->worker_id = command.worker_id();
  row->request_id = command.request_id();
  UpdateRetryIndex(queue, candidate.task_id, row);
  Put(*queue, candidate.task_id, *row);
  leases_.Add(*queue, candidate.task_id, *row);
}

void TaskStates::Revive(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us,
                        const TaskToAddView* again) {
  Leave(queue, row);
  ClearExpiry(row);
  if (again != nullptr) StartTtl(*queue, *again, due_us, row);
  row->takes_late_ack = row->no_retry = false;
  if (row->attempt == 0) ledger_.Delete(SequenceKey(RowKind::kAttempts, queue->row.number, row->sequence, &key_));
  row->attempts_forgiven = row->attempt;
  if (entry_.version >= kApplyVersionOfFreshRedrives) {
    row->snoozes_forgiven = row->snoozes;
    row->released.clear();
    row->due_us = 0;  // left over if its ttl ended during a delay
  }
  memberships_.Revive({*queue, task_id, row});
  ++hints_.counts.redriven;
  if (due_us <= entry_.now_us) return MakeReady(queue, task_id, row);
  if (entry_.version >= kApplyVersionOfSlowRedrives) row->last_end = LeaseEnd::kNone;
  MakeDelayed(queue, task_id, row, due_us);
}

void TaskStates::MoveOut(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  Leave(queue, row);
  if (entry_.version >= kApplyVersionOfOutrunDead) keys_.Forget(*queue, task_id, row);
  Memberships::LetGo(row);
  row->replace_key.clear();                                                 // or its id would be kept
  Retire(queue, task_id, row, LeaseEnd::kCancelled, /*in_history=*/false);  // it has not ended, but moved
  // Its id is free here, so that it can come back.
  if (!queue->ended.empty() && queue->ended.back() == task_id) queue->ended.pop_back();
  ledger_.Delete(TaskKey(queue->row.number, task_id, &key_));
}

void TaskStates::RemoveAll(CachedQueue* queue) {
  QueueRow& row = queue->row;
  queues_.Touch(queue);
  const bool empty = row.tasks() == 0 && row.oldest >= row.removed_below;
  if (empty && entry_.version >= kApplyVersionOfLargeSweeps) row.oldest = meta_.next_sequence;
  if (row.tasks() > 0) hints_.ended.push_back(EndKey::kAny);
  meta_.task_count -= row.tasks();
  hints_.counts.cancelled += row.tasks();
  row.ready = row.leased = row.delayed = row.dead = row.returned = row.laned = row.suspects = row.resuming = 0;
  row.freed_worker.reset();
  row.suspect_search = {};
  row.rotation = {};
  row.retries = {};
  row.free_from.reset();
  row.expiry_review.reset();
  row.lanes = 0;
  row.bytes = row.growth = 0;
  // On a low disk, a purge must free space, and not move the tasks into the history.
  if (entry_.disk_low() && queue->settings.keep_done_us() > 0) row.history.places_from = meta_.next_sequence;
  row.returned_from = row.dead_from = kNoSequence;
  row.head = row.removed_below = meta_.next_sequence;
  row.removed_us = entry_.now_us;
}

void TaskStates::DeleteRemoved(CachedQueue* queue, std::string_view task_id) {
  TaskRow task;
  std::string bytes;
  if (!FindRows(ledger_.table(), queue->row.number, task_id, &key_, &bytes, &task)) return;
  QueueRow counts = queue->row;  // already without this task
  ++meta_.task_count;            // so is this count, and End lowers it
  NoteEndOfLease(task, LeaseNews::kCancelled, hints_);
  Leave(queue, &task);
  if (entry_.version >= kApplyVersionOfNotedRemovals) task.removal = Removal::kPurged;
  End(queue, task_id, &task, LeaseEnd::kCancelled);
  counts.history = queue->row.history;
  queue->row = counts;
  if (queue->ended.empty() || queue->ended.back() != task_id) return;
  queue->ended.pop_back();
  if (entry_.now_us < queue->ids_taken_until_us(queue->row.removed_us)) {
    queue->removed.emplace_back(task_id);
  } else {
    ledger_.Delete(TaskKey(queue->row.number, task_id, &key_));
  }
}

void TaskStates::Leave(CachedQueue* queue, TaskRow* row) {
  queues_.Touch(queue);
  QueueRow& counts = queue->row;
  switch (row->state) {
    case TaskState::kReady:
      --counts.ready;
      return ready_.Remove(queue, row);
    case TaskState::kLeased:
      --counts.leased;
      counts.suspect_search.blocked = 0;
      lanes_.ChangeLeases(queue, row->lane, -1, [](LaneRow* lane) { --lane->busy; });
      keys_.EndLease(queue, *row);
      return leases_.Drop(*queue, row);
    case TaskState::kDelayed:
      --counts.delayed;
      if (row->in_retry_index) --counts.retries.delayed;
      if (HoldsUpGroup(*row)) lanes_.Change(queue, row->lane, [](LaneRow* lane) { --lane->busy; });
      keys_.DropHeld(*queue, row);
      return ledger_.Delete(DueKey(RowKind::kDelayDue, row->due_us, row->sequence, &key_));
    case TaskState::kDead:
      if (--counts.dead == 0) counts.dead_from = kNoSequence;
      return ledger_.Delete(SequenceKey(RowKind::kDead, counts.number, row->sequence, &key_));
    case TaskState::kEnded:
      return;
  }
}

void TaskStates::ReturnToQueue(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) {
  if (!row->outrun_by.empty()) return EndAsReplaced(queue, task_id, row, std::string(row->outrun_by));
  if (entry_.IsTooLate(*row)) return EndTooLate(queue, task_id, row);
  if (due_us > entry_.now_us) return MakeDelayed(queue, task_id, row, due_us);
  MakeReady(queue, task_id, row);
}

void TaskStates::MakeReady(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  // In an ordered group, a held task would hold up those before it. The group usually keeps a key's tasks apart anyway.
  const int64_t held_until_us = queue->settings.ordered_groups() ? 0 : keys_.HeldUntilUs(*queue, *row);
  if (held_until_us != 0) return Hold(queue, task_id, row, held_until_us);
  keys_.NoteWaiting(queue, *row);
  row->state = TaskState::kReady;
  const int64_t since_us = row->due_us == 0 ? entry_.now_us : std::min(row->due_us, entry_.now_us);
  row->ready_us = since_us > row->enqueued_us && entry_.version >= kApplyVersionOfReadyTimes ? since_us : 0;
  row->due_us = 0;
  ++queue->row.ready;
  row->position = ready_.PositionInRotation(*queue, *row);
  if (row->suspicion != Suspicion::kNone) row->era = queue->row.removed_below;
  UpdateRetryIndex(queue, task_id, row);
  Put(*queue, task_id, *row);
  ready_.Add(queue, task_id, *row);
}

void TaskStates::Hold(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t until_us) {
  // The newest payload must not be lost because the run before it is long.
  if (row->ttl_of_queue) {
    const int64_t ttl_us = TimeToLive(*queue, 0);
    ClearExpiry(row);
    if (ttl_us > 0) SetExpiry(*queue, task_id, Later(until_us, ttl_us), row);
    row->ttl_of_queue = ttl_us > 0;
  }
  keys_.AddHeld(*queue, task_id, row);
  MakeDelayed(queue, task_id, row, until_us);
}

void TaskStates::MarkDead(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  if (!row->outrun_by.empty() && entry_.version >= kApplyVersionOfOutrunDead) {
    return EndAsReplaced(queue, task_id, row, std::string(row->outrun_by));
  }
  memberships_.Die({*queue, task_id, row});
  keys_.NoteDeath(*queue, task_id, row);
  ClearExpiry(row);
  const int64_t retention_us = queue->settings.dead_retention_us();
  if (retention_us > 0) SetExpiry(*queue, task_id, Later(entry_.now_us, retention_us), row);
  row->state = TaskState::kDead;
  UpdateRetryIndex(queue, task_id, row);
  row->suspicion = Suspicion::kNone;
  row->resumes = false;
  row->quick_returns = 0;
  Put(*queue, task_id, *row);
  ledger_.Put(SequenceKey(RowKind::kDead, queue->row.number, row->sequence, &key_), task_id);
  queue->row.dead_from = std::min(queue->row.dead_from, row->sequence);
  ++queue->row.dead;
  ++hints_.counts.dead;
  hints_.ended.push_back(EndOfTask(queue->name, task_id));
  NoteEvent(*queue, queue->row.dead == 1 ? TaskEvent::kFirstDead : TaskEvent::kMoreDead, hints_);
  hints_.dead.push_back({queue->name, std::string(task_id), row->attempt});
}

void TaskStates::EndTooLate(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  if (row->state != TaskState::kDead) NoteEvent(*queue, TaskEvent::kExpired, hints_);
  if (queue->settings.drop_expired() || row->state == TaskState::kDead) {
    ++hints_.counts.too_late;
    row->dropped = row->state != TaskState::kDead && entry_.version >= kApplyVersionOfNotedDrops;
    if (!row->dropped && entry_.version >= kApplyVersionOfNotedRemovals) row->removal = Removal::kRetention;
    return End(queue, task_id, row, LeaseEnd::kCancelled);
  }
  if (row->in_line && row->token == 0) ready_.LeaveLine(*queue, task_id, row);
  RememberAttempt(*queue, *row, {.end = AttemptEnd::kTooLate, .reason = {}, .delay_us = 0});
  if (row->last_end == LeaseEnd::kSnoozed) row->takes_late_ack = false;  // nothing would be left of that attempt
  row->last_end = LeaseEnd::kExpired;
  ++hints_.counts.too_late;
  MarkDead(queue, task_id, row);
}

void TaskStates::EndAsReplaced(CachedQueue* queue, std::string_view task_id, TaskRow* row, std::string_view by) {
  row->replaced_by = by;
  End(queue, task_id, row, LeaseEnd::kCancelled);
  row->replaced_by = {};  // `by` may not outlive the row
  ++hints_.counts.replaced;
}

void TaskStates::End(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end) {
  const bool in_history = history_.Wants(*queue, *row);
  if (in_history) history_.Keep(queue, task_id, *row, end);
  Retire(queue, task_id, row, end, in_history);
}

void TaskStates::MakeDelayed(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) {
  keys_.NoteWaiting(queue, *row);
  row->state = TaskState::kDelayed;
  row->due_us = due_us;
  UpdateRetryIndex(queue, task_id, row);
  Put(*queue, task_id, *row);
  ledger_.Put(DueKey(RowKind::kDelayDue, due_us, row->sequence, &key_),
              Encoded(TaskName{queue->row.number, task_id}, &value_));
  meta_.delay_due_us = std::min(meta_.delay_due_us, due_us);
  ++queue->row.delayed;
  if (HoldsUpGroup(*row)) lanes_.Change(queue, row->lane, [](LaneRow* lane) { ++lane->busy; });
}

void TaskStates::Retire(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end, bool in_history) {
  const uint32_t number = queue->row.number;
  const bool removed = IsRemoved(queue->row, *row);
  hints_.ended.push_back(EndOfTask(queue->name, task_id));
  --meta_.task_count;
  queue->row.bytes -= row->content_bytes;
  memberships_.End({*queue, task_id, row}, end);
  keys_.Forget(*queue, task_id, row);
  ForgetRevocable({number, task_id}, row, &ledger_);
  ClearExpiry(row);
  row->state = TaskState::kEnded;
  CountInLane(queue, row);  // while the lane exists
  lanes_.Change(queue, row->lane, [](LaneRow* lane) { --lane->tasks; });
  const RowKind first_row = row->in_line ? RowKind::kLine : RowKind::kLater;
  ledger_.Delete(SequenceKey(first_row, number, row->sequence, &key_));
  if (!in_history) {
    if (row->apart) ledger_.Delete(SequenceKey(RowKind::kContent, number, row->sequence, &key_));
    if (row->follow_up_of != 0) ledger_.Delete(SetNumberKey(RowKind::kFollowUp, row->follow_up_of, &key_));
    if (MayHaveAttempts(*row, end) && entry_.version >= kApplyVersionOfStackTraces) {
      DeleteAttempts({number, row->sequence}, &ledger_);
    } else if (MayHaveAttempts(*row, end)) {
      ledger_.Delete(SequenceKey(RowKind::kAttempts, number, row->sequence, &key_));  // a read would count as work
    }
  }
  const bool keyed = !row->replace_key.empty() && !removed;
  UpdateRetryIndex(queue, task_id, row);
  if ((queue->settings.dedup_window_us() == 0 && !keyed) || queue->deleted()) {
    return ledger_.Delete(TaskKey(number, task_id, &key_));
  }
  row->last_end = end;
  row->due_us = 0;
  row->lane = 0;
  row->in_line = false;
  row->apart = false;
  row->follow_up_of = 0;
  row->failed_in = 0;
  row->position = 0;
  row->added_after_us = row->max_delay_us = row->first_delay_us = 0;
  row->takes_late_ack = row->no_retry = false;
  row->died_in = 0;
  row->webhook_id.clear();
  row->snooze_reason.clear();
  row->checkpoint.clear();
  row->resumes = false;
  row->quick_returns = 0;
  row->suspicion = Suspicion::kNone;
  Put(*queue, task_id, *row);
  (keyed ? queue->ended_keyed : queue->ended).emplace_back(task_id);
}

// A task's own ttl says when it becomes useless. Its queue's says how long a task may wait for a worker.
void TaskStates::StartTtl(const CachedQueue& queue, const TaskToAddView& task, int64_t due_us, TaskRow* row) {
  const int64_t ttl_us = TimeToLive(queue, task.ttl_us);
  // A slow redrive only spreads the arrivals, so it must not use up their ttl.
  int64_t from_us = task.redriven != nullptr && entry_.version >= kApplyVersionOfFreshRedrives ? due_us : entry_.now_us;
  if (entry_.version >= kApplyVersionOfTtlFromDue) {
    const int64_t first_due_us = std::max(due_us, entry_.now_us);
    row->first_delay_us = std::max<int64_t>(first_due_us - row->enqueued_us - row->added_after_us, 0);
    if (task.ttl_us <= 0) from_us = first_due_us;
  }
  if (ttl_us > 0 && !entry_.Planted(PlantedBug::kTtlIgnored))
    SetExpiry(queue, task.task_id, Later(from_us, ttl_us), row);
  row->ttl_of_queue = ttl_us > 0 && task.ttl_us <= 0 && entry_.version >= kApplyVersionOfExpiryReviews;
}

void TaskStates::SetExpiry(const CachedQueue& queue, std::string_view task_id, int64_t expires_us, TaskRow* row) {
  row->expires_us = expires_us;
  ledger_.Put(DueKey(RowKind::kExpiryDue, expires_us, row->sequence, &key_),
              Encoded(TaskName{queue.row.number, task_id}, &value_));
  meta_.expiry_due_us = std::min(meta_.expiry_due_us, expires_us);
}

void TaskStates::ClearExpiry(TaskRow* row) {
  row->ttl_of_queue = false;
  if (row->expires_us == 0) return;
  ledger_.Delete(DueKey(RowKind::kExpiryDue, row->expires_us, row->sequence, &key_));
  row->expires_us = 0;
}

}  // namespace fila::queue
