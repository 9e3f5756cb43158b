#include "server/queue/views/ready_times_cache.h"

#include <cstddef>

namespace fila::queue {
namespace {

// About 10 MiB. Further queues are searched each time.
constexpr size_t kQueuesRememberedMax = 100'000;

}  // namespace

ReadyTimes ReadyTimesCache::Find(const Table& table, std::string_view name, const QueueRow& queue) {
  if (queue.ready == 0) return {};
  const std::string key(name);
  if (const auto known = times_.find(key); known != times_.end()) return known->second;
  const ReadyTimes times = FindReadyTimes(table, queue);
  if (times_.size() < kQueuesRememberedMax) times_.emplace(key, times);
  return times;
}

void ReadyTimesCache::ForgetChanged(const Hints& hints) {
  for (const ReadyCount& changed : hints.ready) times_.erase(changed.queue);
}

}  // namespace fila::queue
