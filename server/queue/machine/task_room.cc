// Rule 18: what becomes of workers whose output has no room on a low disk (disk_limit.h). It is not their fault, so it
// costs no attempt, and their work is kept where possible.
#include <algorithm>
#include <cstdint>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rules/disk_limit.h"

namespace fila::queue {
namespace {

constexpr int64_t kPostponeUs = 10'000'000;
// Enough for the largest results of a whole dequeue.
constexpr uint64_t kLateResultsBytesMax = uint64_t{64} << 20;
// Some workers take more tasks while their completions wait, and keep sending them all. So the queue stops at these.
constexpr uint64_t kWaitingBytesMax = uint64_t{16} << 20;
constexpr uint64_t kWaitingTasksMax = 256;

// A pipeline frees space only at its end. So a stage can add data while the next ones keep up, and don't keep it.
bool PassesThrough(const storage::v1::CompleteCommand& command, uint64_t growth, QueueCache* queues) {
  const auto is_kept = [queues](const storage::v1::EnqueueCommand& next) {
    const CachedQueue* target = queues->Find(next.queue());
    return target != nullptr && HistoryGrows(*target, static_cast<uint64_t>(GrowthOf(next)));
  };
  if (growth > kLastingBytesMax && std::ranges::any_of(command.follow_ups(), is_kept)) return false;
  return FirstForLongQueue(command, queues) < 0;
}

}  // namespace

// The rest of a backlog may well free space. So a queue that has stopped tries one task now and then, and goes on if
// that one does.
size_t TaskMachine::AdmitDeliveries(CachedQueue* queue) {
  QueueRow& row = queue->row;
  if (row.growth == 0 && row.held_us == 0) return SIZE_MAX;
  queues_.Touch(queue);
  if (!entry_.disk_low()) row.growth = 0;
  if (!HasOutgrownDisk(row)) {
    row.held_us = 0;
    return SIZE_MAX;
  }
  if (row.held_us == 0 || row.held_us > entry_.now_us) row.held_us = entry_.now_us;  // a restore can bring any time
  if (row.leased > 0 || entry_.now_us - row.held_us < kPostponeUs) return 0;
  row.held_us = entry_.now_us;
  row.growth = kGrowthBytesMax;
  return 1;
}

// Workers wait with their lease and try again, as for a full queue.
bool TaskMachine::AdmitCompletion(CachedQueue* queue, const storage::v1::CompleteCommand& command, TaskRow* row) {
  if (!entry_.disk_low()) return true;
  const storage::v1::Lease& lease = command.ack().leases(0);
  const int64_t of_ack = GrowthOf(*queue, *row, lease, entry_.disk);
  int64_t sum = of_ack;
  for (const storage::v1::EnqueueCommand& next : command.follow_ups()) sum += GrowthOf(next);
  const auto growth = static_cast<uint64_t>(std::max<int64_t>(sum, 0));
  const uint64_t weight = std::max(growth / (kWaitingBytesMax / kGrowthBytesMax), kGrowthBytesMax / kWaitingTasksMax);
  queues_.Touch(queue);
  if (growth == 0 || (of_ack <= 0 && !entry_.disk_critical() && PassesThrough(command, growth, &queues_))) {
    if (row->lacked_room) queue->row.growth -= std::min(queue->row.growth, weight);
    return true;
  }
  if (row->lacked_room || row->state != TaskState::kLeased) return false;
  states_.Find(*queue, lease.task_id(), row);  // checking the next tasks has ended the row's views
  row->lacked_room = true;
  queue->row.growth += weight;
  states_.Put(*queue, lease.task_id(), *row);
  return false;
}

// Acks share their calls, and no status asks a worker to send one of them again. But results are small. So those of
// running tasks are taken, and the queue stops delivering instead.
bool TaskMachine::AdmitResult(CachedQueue* queue, const storage::v1::Lease& lease, TaskRow* row) {
  if (!entry_.disk_low()) return true;
  const int64_t growth = GrowthOf(*queue, *row, lease, entry_.disk);
  if (growth > 0 && !row->no_retry &&
      queue->row.growth >= (entry_.disk_critical() ? kGrowthBytesMax : kLateResultsBytesMax)) {
    if (row->state == TaskState::kLeased) Postpone(queue, lease.task_id(), row);
    return false;
  }
  queue->row.growth = static_cast<uint64_t>(std::max<int64_t>(static_cast<int64_t>(queue->row.growth) + growth, 0));
  return true;
}

void TaskMachine::Postpone(CachedQueue* queue, std::string_view task_id, TaskRow* row) {
  storage::v1::NackCommand snooze;
  snooze.set_delay_us(kPostponeUs);
  Snooze(queue, task_id, row, snooze, "disk space was too low for its result or next tasks");
  queue->row.growth += kWastedRunBytes;
}

}  // namespace fila::queue
