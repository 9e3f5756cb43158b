#include "server/queue/machine/operations/sweeper.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/invariant.h"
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

void Sweeper::Plan(uint32_t queue) {
  if (entry_.version < kApplyVersionOfSweepTurns) {
    if (std::ranges::count(meta_.sweeping, queue) == 0) meta_.sweeping.push_back(queue);
  } else if (!IsPlanned(queue)) {
    ledger_.Put(NumberKey(RowKind::kSweep, queue, &key_), "");
    ++meta_.sweeps;
  }
}

int64_t Sweeper::NextUs() const {
  const bool reviews = meta_.retry_review.has_value() || meta_.failure_review.has_value();
  const bool of_sets = meta_.set_sweeps != 0 || meta_.member_news != 0;
  if (meta_.sweeping.empty() && meta_.sweeps == 0 && !reviews && !of_sets) return kNever;
  return (meta_.applied.cluster_time_us / kSweepEveryUs + 1) * kSweepEveryUs;
}

void Sweeper::Sweep() {
  // The limits of groups need its counts, so it begins at once. Most stores take only this step.
  if (meta_.failure_review.has_value() && meta_.failure_review->queue.empty()) failure_review_.Step();
  if (entry_.now_us < NextUs()) return;
  if (entry_.version < kApplyVersionOfSweepTurns) {
    if (SweepQueue(meta_.sweeping.front())) meta_.sweeping.erase(meta_.sweeping.begin());
    return;
  }
  failure_review_.Step();
  retry_review_.Step();
  states_.memberships().Step();
  for (const uint32_t queue : std::exchange(meta_.sweeping, {})) Plan(queue);
  // The queues take turns. Otherwise a set whose members were purged would wait for millions of other tasks.
  const Work before = ledger_.work();
  for (uint64_t turns = meta_.sweeps; turns > 0 && !(ledger_.work() - before).Reaches(kSweepBudget); --turns) {
    const uint32_t queue = NextToSweep();
    meta_.sweep_from = queue + 1;
    if (!SweepQueue(queue)) continue;
    ledger_.Delete(NumberKey(RowKind::kSweep, queue, &key_));
    --meta_.sweeps;
  }
}

uint32_t Sweeper::NextToSweep() {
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

bool Sweeper::SweepQueue(uint32_t number) {
  CachedQueue* queue = queues_.Find(number);
  QueueRow& row = queue->row;
  queues_.Touch(queue);
  ledger_.CountRows(kSweepSearchRows);
  const bool trimmed = history_.Trim(queue, kSweepTasks, ledger_.work() + kSweepHistoryBudget);
  const bool reviewed = gates_.Review(queue) && lanes_.Free(queue) && expiry_review_.Step(queue) && trimmed;
  // A queue that is here only for a review must keep its `oldest`.
  if (row.oldest > row.removed_below && !queue->deleted() && entry_.version >= kApplyVersionOfGroupGates)
    return reviewed;
  const uint64_t divisor = entry_.version >= kApplyVersionOfShortSweeps ? kShortSweepDivisor : 1;
  const uint64_t part =
      entry_.version >= kApplyVersionOfLargeSweeps ? (row.removed_below - row.oldest) / kSweepPart / divisor : 0;
  const uint64_t to =
      std::min(row.removed_below, row.oldest + std::clamp(part, kSweepPlacesMin / divisor, kSweepPlacesMax));
  const PlacedTasks placed = FindPlaced(ledger_.table(), row.number, {.from = row.oldest, .to = to}, kSweepTasks);
  for (const PlacedTask& task : placed.tasks) states_.DeleteRemoved(queue, task.task_id);
  row.oldest = placed.next;
  if (row.oldest < row.removed_below || !reviewed) return false;
  if (queue->deleted()) queues_.Forget(queue);
  return true;
}

bool Sweeper::IsPlanned(uint32_t queue) { return ledger_.Get(NumberKey(RowKind::kSweep, queue, &key_), &value_); }

void Sweeper::TrimHistories() {
  constexpr Work kTrimBudget = {.rows = 16'000, .bytes = uint64_t{4} << 20};
  const Work until = ledger_.work() + kTrimBudget;
  for (CachedQueue* queue : queues_.changed()) {
    if (!history_.Trim(queue, std::exchange(queue->history_credit, 0), until)) Plan(queue->row.number);
  }
}

}  // namespace fila::queue
