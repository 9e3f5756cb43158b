#include "server/health/activity_book.h"

namespace fila::health {

template <typename Item>
void ActivityBook::AddAll(std::span<const Item> items, absl::Time now) {
  auto queue = queues_.end();
  for (const Item& item : items) {
    if (queue == queues_.end() || queue->first != item.queue) queue = queues_.find(item.queue);
    if (queue == queues_.end()) {
      if (queues_.size() >= kActivitiesMax) continue;
      queue = queues_.emplace(item.queue, Entry{.kept_for = readings_}).first;
    }
    queue->second.activity.Add(item, now);
  }
}

void ActivityBook::Add(std::span<const TaskEvent> events, std::span<const TaskTime> times, absl::Time now) {
  const std::lock_guard lock(mutex_);
  AddAll(events, now);
  AddAll(times, now);
}

void ActivityBook::ForgetTrends() {
  const std::lock_guard lock(mutex_);
  for (auto& [queue, entry] : queues_) {
    const TaskTotals totals = entry.activity.totals;
    entry.activity = {};
    entry.activity.totals = totals;
  }
}

uint64_t ActivityBook::BeginReading() {
  const std::lock_guard lock(mutex_);
  return ++readings_;
}

Activity ActivityBook::Read(uint32_t queue) {
  const std::lock_guard lock(mutex_);
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return {};
  found->second.kept_for = readings_;
  return found->second.activity;
}

void ActivityBook::EndReading(uint64_t reading) {
  const std::lock_guard lock(mutex_);
  std::erase_if(queues_, [reading](const auto& queue) { return queue.second.kept_for < reading; });
}

}  // namespace fila::health
