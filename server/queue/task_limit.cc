// The limits of a queue: how much it holds, how many of its tasks are leased, and how fast it delivers them
// (docs/PROTOCOL.md, Limits).
#include <algorithm>

#include "server/queue/cluster_span.h"
#include "server/queue/task_machine.h"

namespace fila::queue {
namespace {

// Credit is counted in billionths of a delivery. One delivery in 1,000 seconds is one of them per microsecond, so the
// credit is always exact.
constexpr uint64_t kDelivery = 1'000'000'000;

}  // namespace

bool TaskMachine::IsTooMuch(const CachedQueue& queue, const Load& load) const {
  const storage::v1::QueueSettings& limits = queue.settings;
  const uint64_t tasks = queue.row.tasks() + static_cast<uint64_t>(load.tasks);
  const uint64_t bytes = queue.row.bytes + static_cast<uint64_t>(load.bytes);
  const uint64_t one_more = Planted(PlantedBug::kQueueOverflows) ? 1 : 0;
  return (limits.max_tasks() != 0 && tasks > limits.max_tasks() + one_more) ||
         (limits.max_bytes() != 0 && bytes > limits.max_bytes());
}

uint64_t TaskMachine::Deliverable(const CachedQueue& queue) const {
  const storage::v1::QueueSettings& limits = queue.settings;
  if (limits.deliveries_paused() && !Planted(PlantedBug::kPauseIgnored)) return 0;
  uint64_t tasks = queue.row.ready;
  if (limits.max_leased() != 0 && !Planted(PlantedBug::kTooManyLeased)) {
    tasks = std::min(tasks, limits.max_leased() - std::min<uint64_t>(limits.max_leased(), queue.row.leased));
  }
  if (limits.deliveries_per_1000s() != 0) tasks = std::min(tasks, Credit(queue) / kDelivery);
  return tasks;
}

void TaskMachine::NoteReady(const CachedQueue& queue) {
  ReadyCount& hint = ready_[queue.name];
  hint = {.queue = queue.name, .ready = Deliverable(queue)};
  if (hint.ready > 0) hint.others = std::min(hint.ready, OthersDeliverable(queue));
  hint.ready = std::min(hint.ready, hint.others + queue.row.suspects);
  NoteLimitedWorkers(queue, &hint);
  if (hint.ready > 0) hint.task_bytes = queue.row.bytes / queue.row.tasks();
  const uint64_t per_us = queue.settings.deliveries_per_1000s();
  if (queue.row.ready == 0 || per_us == 0) return;
  const uint64_t credit = Credit(queue);
  if (credit < kDelivery) hint.next_us = Later(now_us_, static_cast<int64_t>((kDelivery - credit - 1) / per_us + 1));
}

// A token bucket (Turner, "New Directions in Communications", 1986), by cluster time.
uint64_t TaskMachine::Credit(const CachedQueue& queue) const {
  const uint64_t full = queue.settings.burst() * kDelivery;
  const uint64_t before = std::min(queue.row.credit, full);
  const uint64_t per_us = queue.settings.deliveries_per_1000s();
  const auto passed_us = static_cast<uint64_t>(now_us_ - queue.row.credit_us);
  return passed_us > (full - before) / per_us ? full : before + passed_us * per_us;
}

void TaskMachine::SpendCredit(CachedQueue* queue, size_t deliveries) {
  if (queue->settings.deliveries_per_1000s() == 0 || deliveries == 0 || Planted(PlantedBug::kRateIgnored)) return;
  queues_.Touch(queue);
  queue->row.credit = Credit(*queue) - deliveries * kDelivery;
  queue->row.credit_us = now_us_;
}

}  // namespace fila::queue
