// Histograms, per queue, of how long tasks waited and ran.
#ifndef FILA_SERVER_METRICS_TASK_TIMES_H_
#define FILA_SERVER_METRICS_TASK_TIMES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <unordered_map>

#include "server/common/tasks/task_time.h"
#include "server/metrics/reading.h"

namespace fila::metrics {

// From 5 ms to a day. In milliseconds, because a sum of smaller units would overflow under a large backlog.
inline constexpr std::array<uint64_t, 14> kTaskBoundsMs = {
    5, 25, 100, 250, 1'000, 2'500, 10'000, 30'000, 60'000, 300'000, 900'000, 3'600'000, 21'600'000, 86'400'000};

// Only a reading knows which queues have series. So this counts for up to kQueuesCountedMax queues, and each reading
// drops those that it does not show. Queues go by number, so a new one with an old name starts at zero. Thread-safe.
class TaskTimes {
 public:
  void Add(std::span<const TaskTime> times);

  // Call this before listing the queues, and pass the result to Read. It spares queues that are newer than the list.
  uint64_t BeginReading();
  // Fills in the times of the queues, except for temporary ones, and forgets all others.
  void Read(uint64_t reading, std::span<QueueReading> shown);

 private:
  struct Tally {
    std::array<uint64_t, kTaskBoundsMs.size() + 1> counts = {};
    double sum_us = 0;
  };
  struct OfQueue {
    Tally waited;
    Tally ran;
    uint64_t kept_for = 0;  // readings up to this one don't forget it
  };

  static Distribution ToDistribution(const Tally& tally);

  std::mutex mutex_;  // guards everything below
  std::unordered_map<uint32_t, OfQueue> queues_;
  uint64_t readings_ = 0;
};

}  // namespace fila::metrics

#endif  // FILA_SERVER_METRICS_TASK_TIMES_H_
