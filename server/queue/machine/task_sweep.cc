// Deletes the rows of the tasks that a purge has removed, and of deleted queues. It goes in small steps, so that no
// call has to wait for it. The same steps bring new settings to the groups, lanes and tasks of a large queue, and take
// old tasks out of its history.
#include <algorithm>
#include <utility>

#include "common/invariant.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// One step in each interval of cluster time. It deletes this many tasks of a queue...
constexpr int64_t kSweepEveryUs = 10'000;
constexpr size_t kSweepTasks = 250;
// ...from this many places, because a search over many deleted rows takes long. If there are far more, because the
// queue was hardly used while others had billions of tasks, the steps begin larger.
constexpr uint64_t kSweepPlacesMin = uint64_t{1} << 18;
constexpr uint64_t kSweepPlacesMax = uint64_t{1} << 21;
constexpr uint64_t kSweepPart = 16;
// From kApplyVersionOfShortSweeps on, the least step and the part are smaller by this.
constexpr uint64_t kShortSweepDivisor = 4;
// A step goes on to further queues until it has done this much.
constexpr Work kSweepBudget = {.rows = 1000, .bytes = uint64_t{1} << 20};
// The same for the tasks that leave one history. They can have many rows each.
constexpr Work kSweepHistoryBudget = {.rows = 3000, .bytes = uint64_t{1} << 20};
// What a search counts for, even if it finds nothing.
constexpr uint64_t kSweepSearchRows = 10;

}  // namespace

void TaskMachine::PlanSweep(uint32_t queue) {
  if (apply_version_ < kApplyVersionOfSweepTurns) {
    if (std::ranges::count(meta_.sweeping, queue) == 0) meta_.sweeping.push_back(queue);
  } else if (!ledger_.Get(NumberKey(RowKind::kSweep, queue, &key_), &value_)) {
    ledger_.Put(key_, "");
    ++meta_.sweeps;
  }
}

int64_t TaskMachine::NextSweepUs() const {
  if (meta_.sweeping.empty() && meta_.sweeps == 0) return kNever;
  return (meta_.applied.cluster_time_us / kSweepEveryUs + 1) * kSweepEveryUs;
}

void TaskMachine::Sweep() {
  if (now_us_ < NextSweepUs()) return;
  if (apply_version_ < kApplyVersionOfSweepTurns) {
    if (SweepQueue(meta_.sweeping.front())) meta_.sweeping.erase(meta_.sweeping.begin());
    return;
  }
  for (const uint32_t queue : std::exchange(meta_.sweeping, {})) PlanSweep(queue);
  // The queues take turns. Otherwise a set whose members were purged would wait for millions of other tasks.
  const Work before = work();
  for (uint64_t turns = meta_.sweeps; turns > 0 && !(work() - before).Reaches(kSweepBudget); --turns) {
    const uint32_t queue = NextToSweep();
    meta_.sweep_from = queue + 1;
    if (!SweepQueue(queue)) continue;
    ledger_.Delete(NumberKey(RowKind::kSweep, queue, &key_));
    --meta_.sweeps;
  }
}

uint32_t TaskMachine::NextToSweep() {
  uint32_t queue = kNoQueue;
  NumberKey(RowKind::kSweep, kLanesFrom, &end_key_);
  for (const uint32_t from : {meta_.sweep_from, kNoQueue}) {
    ledger_.Scan(NumberKey(RowKind::kSweep, from, &key_), end_key_, [&queue](std::string_view key, auto) {
      queue = RowReader(key.substr(1)).BigEndian32();
      return false;
    });
    if (queue != kNoQueue) break;
  }
  FILA_INVARIANT(queue != kNoQueue, "fewer queues wait for a sweep than are counted");
  return queue;
}

bool TaskMachine::SweepQueue(uint32_t number) {
  CachedQueue* queue = queues_.Find(number);
  QueueRow& row = queue->row;
  queues_.Touch(queue);
  ledger_.CountRows(kSweepSearchRows);
  const bool trimmed = history_.Trim(queue, kSweepTasks, work() + kSweepHistoryBudget);
  const bool reviewed = gates_.Review(queue) && FreeLanes(queue) && expiry_review_.Step(queue) && trimmed;
  // A queue that is here only for a review must keep its `oldest`.
  if (row.oldest > row.removed_below && !queue->deleted() && apply_version_ >= kApplyVersionOfGroupGates)
    return reviewed;
  const uint64_t divisor = apply_version_ >= kApplyVersionOfShortSweeps ? kShortSweepDivisor : 1;
  const uint64_t part =
      apply_version_ >= kApplyVersionOfLargeSweeps ? (row.removed_below - row.oldest) / kSweepPart / divisor : 0;
  const uint64_t to =
      std::min(row.removed_below, row.oldest + std::clamp(part, kSweepPlacesMin / divisor, kSweepPlacesMax));
  const PlacedTasks placed = FindPlaced(ledger_.table(), row.number, {.from = row.oldest, .to = to}, kSweepTasks);
  for (const PlacedTask& task : placed.tasks) DeleteRemoved(queue, task.task_id);
  row.oldest = placed.next;
  if (row.oldest < row.removed_below || !reviewed) return false;
  if (queue->deleted()) queues_.Forget(queue);
  return true;
}

void TaskMachine::DeleteRemoved(CachedQueue* queue, std::string_view task_id) {
  TaskRow task;
  std::string bytes;
  if (!FindRows(ledger_.table(), queue->row.number, task_id, &key_, &bytes, &task)) return;
  QueueRow counts = queue->row;  // already without this task
  LeaveState(queue, &task);
  if (apply_version_ >= kApplyVersionOfNotedRemovals) task.removal = Removal::kPurged;
  EndTask(queue, task_id, &task, LeaseEnd::kCancelled);
  counts.history = queue->row.history;
  queue->row = counts;
  if (queue->ended.empty() || queue->ended.back() != task_id) return;
  queue->ended.pop_back();
  if (now_us_ < queue->ids_taken_until_us(queue->row.removed_us)) {
    queue->removed.emplace_back(task_id);
  } else {
    ledger_.Delete(TaskKey(queue->row.number, task_id, &key_));
  }
}

// The ids of removed tasks are free when the dedup window ends, even if their rows are still there.
void TaskMachine::FreeRemovedIds(CachedQueue* queue, const EnqueueView& command) {
  const QueueRow& row = queue->row;
  if (row.oldest >= row.removed_below || now_us_ < queue->ids_taken_until_us(row.removed_us)) return;
  for (const TaskToAddView& task : command.tasks) {
    TaskRow old;
    const bool known = FindRows(ledger_.table(), row.number, task.task_id, &key_, &row_bytes_, &old);
    if (known && IsRemoved(row, old)) DeleteRemoved(queue, task.task_id);
  }
}

}  // namespace fila::queue
