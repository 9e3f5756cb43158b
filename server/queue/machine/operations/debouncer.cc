#include "server/queue/machine/operations/debouncer.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "server/queue/rows/cluster_span.h"

namespace fila::queue {

bool Debouncer::Handles(const TaskToAddView& task) const {
  return !task.replace_key.empty() && task.set.empty() && task.redriven == nullptr &&
         entry_.version >= kApplyVersionOfReplaceKeys;
}

void Debouncer::Add(CachedQueue* queue, const TaskToAddView& task, TaskRow* row,
                    const std::function<void(int64_t due_us)>& write) {
  std::string old_id;
  TaskRow old;
  const bool replaces = keys_.FindWaiting(*queue, task.replace_key, &old_id, &old);
  const bool inherits = replaces && old.state != TaskState::kDead;  // a task that has expired has ended its series
  const int64_t of_series_us = inherits ? old.max_delay_us : 0;
  // The lane counts a stand-in meanwhile. Otherwise it could be empty for a moment, and lose its turn.
  const uint32_t lane = inherits ? old.lane : 0;
  const uint64_t ready = old.state == TaskState::kReady ? 1 : 0;
  lanes_.Change(queue, lane, [ready](LaneRow* counts) {
    ++counts->tasks;
    counts->ready += ready;
  });
  if (inherits) {
    if (!entry_.Planted(PlantedBug::kReplacementLosesPlace)) row->sequence = old.sequence;
    row->enqueued_us = old.enqueued_us;
    if (ready != 0) row->due_us = std::max(old.enqueued_us, old.ready_us);  // or a stuck queue would look young
  }
  if (replaces) {
    old.displaced = row->brought_back && !old.brought_back;
    old.brought_back = row->brought_back && old.brought_back;
    states_.Leave(queue, &old);
    states_.EndAsReplaced(queue, old_id, &old, task.task_id);
  }
  int64_t max_delay_us = std::max<int64_t>(task.max_delay_us, 0);
  if (entry_.version >= kApplyVersionOfOutrunKeys) {
    if (of_series_us != 0 && (max_delay_us == 0 || of_series_us < max_delay_us)) max_delay_us = of_series_us;
    row->max_delay_us = max_delay_us;
    row->added_after_us = std::max<int64_t>(entry_.now_us - row->enqueued_us, 0);
  }
  if (!old_id.empty() && !replaces) keys_.DeleteWaiting(*queue, task.replace_key);
  keys_.PutWaiting(*queue, task.replace_key, task.task_id);
  row->replace_key = task.replace_key;
  queue->row.had_keys = true;
  const int64_t latest_us = max_delay_us > 0 ? Later(row->enqueued_us, max_delay_us) : kNever;
  write(std::min(Later(entry_.now_us, task.delay_us), latest_us));
  lanes_.Change(queue, lane, [ready](LaneRow* counts) {
    --counts->tasks;
    counts->ready -= ready;
  });
}

std::string Debouncer::Outrun(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  if (row.replace_key.empty() || row.token != 0 || entry_.Planted(PlantedBug::kOldPayloadRunsLast)) return {};
  if (!keys_.IsWaiting(*queue, row.replace_key, task_id)) return {};
  std::optional<KeyIndex::Delivered> older = keys_.FindDelivered(*queue, row.replace_key);
  if (older.has_value() && older->task_id == task_id) return {};  // it has outrun that one while it waited
  return TakeOver(queue, task_id, row, std::move(older));
}

void Debouncer::MakeNewest(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  std::string waiting_id;
  TaskRow waiting;
  if (keys_.FindWaiting(*queue, row.replace_key, &waiting_id, &waiting)) {
    if (waiting_id == task_id) return;
    waiting.displaced = !waiting.brought_back;
    states_.Leave(queue, &waiting);
    states_.EndAsReplaced(queue, waiting_id, &waiting, task_id);
  }
  std::optional<KeyIndex::Delivered> older = keys_.FindDelivered(*queue, row.replace_key);
  if (!older.has_value() || older->task_id != task_id) TakeOver(queue, task_id, row, std::move(older));
}

std::string Debouncer::TakeOver(CachedQueue* queue, std::string_view task_id, const TaskRow& row,
                                std::optional<KeyIndex::Delivered> older) {
  TaskRow old;
  if (!older.has_value() || !keys_.FindUnended(*queue, older->task_id, &old)) {
    older = {.first_place = row.sequence, .task_id = {}};
  } else if (old.state == TaskState::kLeased) {
    old.outrun_by = task_id;
    states_.Put(*queue, older->task_id, old);
  } else {
    states_.Leave(queue, &old);
    states_.EndAsReplaced(queue, older->task_id, &old, task_id);
  }
  keys_.PutDelivered(*queue, row.replace_key, older->first_place, task_id);
  return std::move(older->task_id);
}

void Debouncer::FreeWaiting() {
  WakeHeld();
  FreeGroups();
}

// Only the oldest, because only one can be leased. The end of its lease wakes the next.
void Debouncer::WakeHeld() {
  for (const auto& [queue, key] : keys_.TakeFreed()) {
    const std::string task_id = keys_.FirstHeld(*queue, key);
    TaskRow row;
    if (task_id.empty() || !keys_.FindLive(*queue, task_id, &row)) continue;
    states_.Leave(queue, &row);
    states_.MakeReady(queue, task_id, &row);
  }
}

void Debouncer::FreeGroups() {
  for (const auto& [queue, key] : keys_.TakeNoted()) {
    const std::optional<KeyIndex::Delivered> older = keys_.FindDelivered(*queue, key);
    TaskRow row;
    if (!older.has_value() || !keys_.FindLive(*queue, older->task_id, &row)) continue;
    if (row.state == TaskState::kLeased || row.lane == 0) continue;
    std::string bytes;
    const std::string group(rules_.ReadLane(row.lane, &bytes).group);
    std::string task_id;
    if (group.empty() || !keys_.FindWaiting(*queue, key, &task_id, &row)) continue;
    if (row.state != TaskState::kReady || row.lane == 0) continue;
    if (rules_.ReadLane(row.lane, &bytes).group == group) Outrun(queue, task_id, row);
  }
}

// An older task of a key must not be leased beside the newer one, even if it comes first.
void Debouncer::DropOutrun(CachedQueue* queue, std::vector<Candidate>* ready) {
  if (!queue->row.had_keys || entry_.version < kApplyVersionOfOutrunKeys) return;
  std::set<std::string> outrun;
  for (const Candidate& candidate : *ready) {
    const TaskRow row = DecodeTask(candidate.task_bytes);
    if (entry_.IsTooLate(row) || keys_.HeldUntilUs(*queue, row) != 0) continue;
    outrun.insert(Outrun(queue, candidate.task_id, row));
  }
  std::erase_if(*ready, [&](const Candidate& candidate) { return outrun.contains(candidate.task_id); });
}

}  // namespace fila::queue
