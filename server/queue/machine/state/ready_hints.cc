#include "server/queue/machine/state/ready_hints.h"

#include <algorithm>
#include <utility>

#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/disk_limit.h"
#include "server/queue/rules/resuming.h"

namespace fila::queue {
namespace {

// With this many turns, a hint just says that all ready tasks may be deliverable.
constexpr size_t kTurnsCountedMax = 16;
// Only a new entry shows that the disks have room again, so the leader tries a dequeue this often.
constexpr int64_t kRoomLookUs = 1'000'000;

}  // namespace

void ReadyHints::Note(const CachedQueue& queue) {
  ReadyCount& hint = by_queue_[queue.name];
  hint = {.queue = queue.name,
          .backlog = queue.row.ready,
          .exists = true,
          .max_attempts = queue.settings.max_attempts(),
          .lease_us = queue.settings.lease_duration_us(),
          .time_limit_us = queue.settings.time_limit_us(),
          .ttl_us = queue.settings.default_ttl_us()};
  if (entry_.disk_low() && HasOutgrownDisk(queue.row)) {
    hint.next_us = entry_.now_us + kRoomLookUs;
    return;
  }
  hint.ready = rules_.Deliverable(queue, entry_.now_us);
  if (hint.ready > 0) hint.others = std::min(hint.ready, OthersDeliverable(queue));
  hint.ready = std::min(hint.ready, hint.others + queue.row.suspects);
  if (const uint64_t leasable = rules_.Leasable(queue); queue.row.resuming > 0 && hint.others < leasable) {
    const uint64_t resuming = FindResuming(rules_, queue, 1).size();  // whatever the rates allow
    hint.others = std::min(leasable, hint.others + resuming);
    hint.ready = std::min(leasable, hint.ready + resuming);
  }
  NoteLimitedWorkers(queue, &hint);
  if (hint.ready > 0) hint.task_bytes = queue.row.bytes / std::max<uint64_t>(queue.row.tasks(), 1);
  if (queue.row.ready > 0) hint.next_us = TokenBucket(queue).NextUs(entry_.now_us);
  // With this, the entry that opens a group can lease its task, too.
  const bool waits_for_groups = hint.ready == 0 && hint.next_us == 0 && queue.row.laned > 0;
  if (waits_for_groups && queue.opens_us > entry_.now_us) hint.next_us = queue.opens_us;
}

void ReadyHints::NoteOthersBlocked(const CachedQueue& queue) {
  ReadyCount& hint = by_queue_[queue.name];
  hint.others = 0;
  if (!rules_.HasRoomForTrial(queue)) hint.ready = 0;
}

std::vector<ReadyCount> ReadyHints::Take() {
  std::vector<ReadyCount> counts;
  for (auto& [queue, count] : std::exchange(by_queue_, {})) counts.push_back(std::move(count));
  return counts;
}

// If the leader took all ready tasks for deliverable, it would propose every waiting dequeue after each ack.
uint64_t ReadyHints::OthersDeliverable(const CachedQueue& queue) {
  const QueueRow& row = queue.row;
  const uint64_t all = row.ready - row.suspects;
  const bool limited = queue.settings.ordered_groups() || rules_.GroupLimit(queue) != 0 || rules_.HasGates(queue);
  if (!limited || row.laned == 0 || row.wake_before != 0) return all;
  std::vector<uint32_t> lanes;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    const Contenders& active = lease_index_.active().Of(row.lanes, priority);
    if (active.size() >= kTurnsCountedMax) return all;
    for (const Contender& contender : active) lanes.push_back(contender.lane);
    for (const Turn& turn : lane_index_.Next(row.lanes, priority, 0, kTurnsCountedMax)) lanes.push_back(turn.lane);
    if (lanes.size() >= kTurnsCountedMax) return all;
  }
  uint64_t tasks = row.plain_ready();
  std::string bytes;
  for (const uint32_t number : lanes) {
    const LaneRow lane = rules_.ReadLane(number, &bytes);
    tasks += std::min(lane.ready, rules_.RoomInGroup(queue, number, lane).value_or(lane.ready));
  }
  return tasks;
}

void ReadyHints::NoteLimitedWorkers(const CachedQueue& queue, ReadyCount* hint) const {
  if (!rules_.HasRoomForTrial(queue)) hint->ready = hint->others;
  if (hint->ready == 0) return;
  for (const std::string& worker_id : queue.passed_over) {
    if (lease_index_.HoldsAny(queue.row.number, worker_id)) hint->limited[worker_id] = Allowed::kOthers;
  }
  for (const auto& [worker_id, trial] : lease_index_.TrialsOf(queue.row.number)) {
    hint->limited[worker_id] = trial.alone ? Allowed::kNothing : Allowed::kOthers;
  }
  if (rules_.IsFreeingWorker(queue)) hint->limited[*queue.row.freed_worker] = Allowed::kNothing;
}

}  // namespace fila::queue
