// Tasks that are too old to be delivered, and dead letters that are too old to be kept.
#include <algorithm>

#include "server/queue/machine/task_machine.h"

namespace fila::queue {

void TaskMachine::SetExpiry(const CachedQueue& queue, std::string_view task_id, int64_t expires_us, TaskRow* row) {
  row->expires_us = expires_us;
  PutDue(RowKind::kExpiryDue, expires_us, row->sequence, queue, task_id);
  meta_.expiry_due_us = std::min(meta_.expiry_due_us, expires_us);
}

void TaskMachine::ClearExpiry(TaskRow* row) {
  row->ttl_of_queue = false;
  if (row->expires_us == 0) return;
  ledger_.Delete(DueKey(RowKind::kExpiryDue, row->expires_us, row->sequence, &key_));
  row->expires_us = 0;
}

void TaskMachine::EndTooLate(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  if (queue->settings.drop_expired() || row->state == TaskState::kDead) {
    --meta_.task_count;
    ++counts_.too_late;
    row->dropped = row->state != TaskState::kDead && apply_version_ >= kApplyVersionOfNotedDrops;
    if (!row->dropped && apply_version_ >= kApplyVersionOfNotedRemovals) row->removal = Removal::kRetention;
    return EndTask(queue, task_id, row, LeaseEnd::kCancelled);
  }
  if (row->in_line && row->token == 0) LeaveLine(*queue, task_id, row);
  RememberAttempt(*queue, *row, {.end = AttemptEnd::kTooLate, .reason = {}, .delay_us = 0});
  row->last_end = LeaseEnd::kExpired;
  ++counts_.too_late;
  MarkDead(queue, task_id, row);
}

void TaskMachine::ChangeExpiry(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t expires_us) {
  ClearExpiry(row);
  if (expires_us != 0) SetExpiry(*queue, task_id, expires_us, row);
  row->ttl_of_queue = expires_us != 0 && row->state != TaskState::kDead;
  const bool untouched = row->state == TaskState::kReady && row->token == 0;
  if (untouched && row->in_line) {
    std::string bytes;
    ledger_.Get(SequenceKey(RowKind::kLine, queue->row.number, row->sequence, &key_), &bytes);
    task_value_.clear();
    Encode(*row, &task_value_);
    value_.clear();
    EncodeFirstRow(task_id, task_value_, &value_);
    ledger_.Delete(key_);  // never overwritten (IsPutOnce)
    return ledger_.Put(key_, value_.append(ContentIn(bytes)));
  }
  PutTask(*queue, task_id, *row);
  if (!untouched || row->lane == 0) return;
  // Its row in the lane has a copy of the old state.
  std::string bytes;
  const uint64_t others = ReadLane(row->lane, &bytes).in_order() - 1;
  lane_heads_.Remove(row->lane, row->sequence);
  lane_heads_.Add(row->lane, {.sequence = row->sequence, .value = task_id}, others);
}

}  // namespace fila::queue
