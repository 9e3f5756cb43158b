#include "server/queue/machine/debouncer.h"

#include <algorithm>
#include <utility>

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
  const int64_t of_series_us = replaces ? old.max_delay_us : 0;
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
    machine_.moves->LeaveState(queue, &old);
    EndAsReplaced(queue, old_id, &old, task.task_id);
  }
  int64_t max_delay_us = std::max<int64_t>(task.max_delay_us, 0);
  if (*machine_.apply_version >= kApplyVersionOfOutrunKeys) {
    if (of_series_us != 0 && (max_delay_us == 0 || of_series_us < max_delay_us)) max_delay_us = of_series_us;
    row->max_delay_us = max_delay_us;
    row->added_after_us = std::max<int64_t>(*machine_.now_us - row->enqueued_us, 0);
  }
  NameKey(RowKind::kReplaceable, queue->row.number, task.replace_key, &key_);
  if (!old_id.empty() && !replaces) machine_.ledger->Delete(key_);  // never overwritten (IsPutOnce)
  machine_.ledger->Put(key_, task.task_id);
  row->replace_key = task.replace_key;
  queue->row.had_keys = true;
  const int64_t latest_us = max_delay_us > 0 ? Later(row->enqueued_us, max_delay_us) : kNever;
  write(std::min(Later(*machine_.now_us, task.delay_us), latest_us));
  machine_.moves->EditLane(queue, lane, [ready](LaneRow* counts) {
    --counts->tasks;
    counts->ready -= ready;
  });
}

std::string Debouncer::Outrun(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  if (row.replace_key.empty() || row.token != 0 || machine_.Planted(PlantedBug::kOldPayloadRunsLast)) return {};
  NameKey(RowKind::kReplaceable, queue->row.number, row.replace_key, &key_);
  if (!machine_.ledger->Get(key_, &value_) || value_ != task_id) return {};
  std::optional<Delivered> older = FindDelivered(*queue, row.replace_key);
  if (older.has_value() && older->task_id == task_id) return {};  // it has outrun that one while it waited
  TaskRow old;
  if (!older.has_value() || !FindLive(*queue, older->task_id, &old)) {
    older = {.first_place = row.sequence, .task_id = {}};
  } else if (old.state == TaskState::kLeased) {
    old.outrun_by = task_id;
    value_.clear();
    Encode(old, &value_);
    machine_.ledger->Put(TaskKey(queue->row.number, older->task_id, &key_), value_);
  } else {
    machine_.moves->LeaveState(queue, &old);
    EndAsReplaced(queue, older->task_id, &old, task_id);
  }
  value_.clear();
  RowWriter(&value_).Varint(older->first_place);
  machine_.ledger->Put(NameKey(RowKind::kDelivered, queue->row.number, row.replace_key, &key_), value_.append(task_id));
  return std::move(older->task_id);
}

void Debouncer::NoteWaiting(CachedQueue* queue, const TaskRow& row) {
  if (row.replace_key.empty() || !queue->settings.ordered_groups()) return;
  if (*machine_.apply_version >= kApplyVersionOfOutrunKeys) noted_.emplace_back(queue, row.replace_key);
}

void Debouncer::FreeGroups() {
  for (const auto& [queue, key] : std::exchange(noted_, {})) {
    const std::optional<Delivered> older = FindDelivered(*queue, key);
    TaskRow row;
    if (!older.has_value() || !FindLive(*queue, older->task_id, &row)) continue;
    if (row.state == TaskState::kLeased || row.lane == 0) continue;
    std::string bytes;
    const std::string group(machine_.rules->ReadLane(row.lane, &bytes).group);
    std::string task_id;
    if (group.empty() || !FindWaiting(*queue, key, &task_id, &row)) continue;
    if (row.state != TaskState::kReady || row.lane == 0) continue;
    if (machine_.rules->ReadLane(row.lane, &bytes).group == group) Outrun(queue, task_id, row);
  }
}

void Debouncer::EndAsReplaced(CachedQueue* queue, std::string_view task_id, TaskRow* row, std::string_view by) {
  row->replaced_by = by;
  machine_.moves->EndTask(queue, task_id, row, LeaseEnd::kCancelled);
  row->replaced_by = {};  // `by` may not outlive the row
  --machine_.meta->task_count;
  ++machine_.counts->replaced;
}

void Debouncer::Withdraw(const CachedQueue& queue, std::string_view task_id, const TaskRow& row) {
  if (row.replace_key.empty()) return;
  NameKey(RowKind::kReplaceable, queue.row.number, row.replace_key, &key_);
  if (machine_.ledger->Get(key_, &value_) && value_ == task_id) machine_.ledger->Delete(key_);
}

void Debouncer::Forget(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  Withdraw(queue, task_id, *row);
  row->outrun_by.clear();
  if (row->replace_key.empty() || *machine_.apply_version < kApplyVersionOfOutrunKeys) return;
  const std::optional<Delivered> newest = FindDelivered(queue, row->replace_key);
  if (newest.has_value() && newest->task_id == task_id) machine_.ledger->Delete(key_);
}

bool Debouncer::IsUnderWay(const CachedQueue& queue, std::string_view key, uint64_t place) {
  TaskRow row;
  const std::string heir = FindTaskId(machine_.ledger->table(), queue.row.number, place);
  if (!heir.empty() && FindLive(queue, heir, &row)) return true;
  const std::optional<Delivered> newest = FindDelivered(queue, key);
  return newest.has_value() && newest->first_place <= place && FindLive(queue, newest->task_id, &row) &&
         place <= row.sequence;
}

std::optional<Debouncer::Delivered> Debouncer::FindDelivered(const CachedQueue& queue, std::string_view key) {
  if (!machine_.ledger->Get(NameKey(RowKind::kDelivered, queue.row.number, key, &key_), &value_)) return std::nullopt;
  RowReader reader(value_);
  return Delivered{.first_place = reader.Varint(), .task_id = std::string(reader.rest())};
}

bool Debouncer::FindLive(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  return FindTask(machine_.ledger->table(), queue.row, task_id, &key_, &row_bytes_, row) &&
         row->state != TaskState::kEnded && row->state != TaskState::kDead;
}

bool Debouncer::FindWaiting(const CachedQueue& queue, std::string_view key, std::string* task_id, TaskRow* row) {
  return machine_.ledger->Get(NameKey(RowKind::kReplaceable, queue.row.number, key, &key_), task_id) &&
         FindTask(machine_.ledger->table(), queue.row, *task_id, &key_, &row_bytes_, row) &&
         row->state != TaskState::kEnded;
}

}  // namespace fila::queue
