#include "server/queue/machine/debouncer.h"

#include <algorithm>

#include "server/queue/apply_version.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {

bool Debouncer::Handles(const TaskToAddView& task) const {
  return !task.replace_key.empty() && task.set.empty() && task.redriven == nullptr &&
         *machine_.apply_version >= kApplyVersionOfReplaceKeys;
}

std::optional<uint64_t> Debouncer::BytesOfWaiting(const CachedQueue& queue, std::string_view key) {
  std::string task_id;
  TaskRow row;
  return FindWaiting(queue, key, &task_id, &row) ? std::optional(row.content_bytes) : std::nullopt;
}

void Debouncer::Add(CachedQueue* queue, const TaskToAddView& task, TaskRow* row,
                    const std::function<void(int64_t due_us)>& write) {
  std::string old_id;
  TaskRow old;
  const bool replaces = FindWaiting(*queue, task.replace_key, &old_id, &old);
  // The lane counts a stand-in meanwhile. Otherwise it could be empty for a moment, and lose its turn.
  const uint32_t lane = replaces ? old.lane : 0;
  const uint64_t ready = old.state == TaskState::kReady ? 1 : 0;
  machine_.moves->EditLane(queue, lane, [ready](LaneRow* counts) {
    ++counts->tasks;
    counts->ready += ready;
  });
  if (replaces) {
    if (!machine_.Planted(PlantedBug::kReplacementLosesPlace)) row->sequence = old.sequence;
    row->enqueued_us = old.enqueued_us;
    if (ready != 0) row->due_us = std::max(old.enqueued_us, old.ready_us);  // or a stuck queue would look young
    old.replaced_by = task.task_id;
    machine_.moves->LeaveState(queue, &old);
    machine_.moves->EndTask(queue, old_id, &old, LeaseEnd::kCancelled);
    --machine_.meta->task_count;
    ++machine_.counts->replaced;
  }
  NameKey(RowKind::kReplaceable, queue->row.number, task.replace_key, &key_);
  if (!old_id.empty() && !replaces) machine_.ledger->Delete(key_);  // never overwritten (IsPutOnce)
  machine_.ledger->Put(key_, task.task_id);
  row->replace_key = task.replace_key;
  queue->row.had_keys = true;
  const int64_t latest_us = task.max_delay_us > 0 ? Later(row->enqueued_us, task.max_delay_us) : kNever;
  write(std::min(Later(*machine_.now_us, task.delay_us), latest_us));
  machine_.moves->EditLane(queue, lane, [ready](LaneRow* counts) {
    --counts->tasks;
    counts->ready -= ready;
  });
}

void Debouncer::Withdraw(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  if (row.replace_key.empty()) return;
  NameKey(RowKind::kReplaceable, queue.row.number, row.replace_key, &key_);
  if (machine_.ledger->Get(key_, &value_) && value_ == task_id) machine_.ledger->Delete(key_);
}

bool Debouncer::FindWaiting(const CachedQueue& queue, std::string_view key, std::string* task_id, TaskRow* row) {
  return machine_.ledger->Get(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_), task_id) &&
         FindTask(machine_.ledger->table(), queue.row, *task_id, &key_, &row_bytes_, row) &&
         row->state != TaskState::kEnded;
}

}  // namespace fila::queue
