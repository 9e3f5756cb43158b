#include "server/metrics/task_times.h"

#include <algorithm>

namespace fila::metrics {

void TaskTimes::Add(std::span<const TaskTime> times) {
  if (times.empty()) return;
  const std::lock_guard lock(mutex_);
  auto queue = queues_.end();
  for (const TaskTime& time : times) {
    if (queue == queues_.end() || queue->first != time.queue) queue = queues_.find(time.queue);
    if (queue == queues_.end()) {
      if (queues_.size() >= kQueuesCountedMax) continue;
      queue = queues_.emplace(time.queue, OfQueue{.waited = {}, .ran = {}, .kept_for = readings_}).first;
    }
    Tally& tally = time.phase == TaskPhase::kWaited ? queue->second.waited : queue->second.ran;
    const uint64_t rounded_up_ms = (time.duration_us + 999) / 1000;
    const auto bucket = std::ranges::lower_bound(kTaskBoundsMs, rounded_up_ms) - kTaskBoundsMs.begin();
    tally.counts[static_cast<size_t>(bucket)] += time.tasks;
    tally.sum_us += static_cast<double>(time.duration_us) * time.tasks;
  }
}

uint64_t TaskTimes::BeginReading() {
  const std::lock_guard lock(mutex_);
  return ++readings_;
}

void TaskTimes::Read(uint64_t reading, std::span<QueueReading> shown) {
  const std::lock_guard lock(mutex_);
  for (QueueReading& queue : shown) {
    if (queue.temporary) continue;
    OfQueue& counted = queues_[queue.number];
    counted.kept_for = std::max(counted.kept_for, reading);
    queue.waited = ToDistribution(counted.waited);
    queue.ran = ToDistribution(counted.ran);
  }
  std::erase_if(queues_, [reading](const auto& queue) { return queue.second.kept_for < reading; });
}

Distribution TaskTimes::ToDistribution(const Tally& tally) {
  return {.bounds = {kTaskBoundsMs.begin(), kTaskBoundsMs.end()},
          .counts = {tally.counts.begin(), tally.counts.end()},
          .sum = static_cast<uint64_t>(tally.sum_us / 1000)};
}

}  // namespace fila::metrics
