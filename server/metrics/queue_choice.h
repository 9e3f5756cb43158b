// Chooses the queues that get their own series, within the limits in reading.h.
#ifndef FILA_SERVER_METRICS_QUEUE_CHOICE_H_
#define FILA_SERVER_METRICS_QUEUE_CHOICE_H_

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "absl/time/time.h"
#include "server/metrics/reading.h"

namespace fila::metrics {

// For one reading. Not thread-safe.
class QueueChoice {
 public:
  // In the order of their names.
  void Add(QueueReading queue);
  void AddUnreadable() { ++lasting_seen_; }
  bool has_enough() const { return lasting_seen_ >= kQueuesCountedMax || temporary_seen_ >= kTemporaryCountedMax; }

  // Those that always have series.
  std::span<QueueReading> first() { return first_; }
  QueuesReading Finish() &&;

 private:
  std::vector<QueueReading> first_;
  std::vector<QueueReading> temporary_;
  std::vector<QueueReading> unattended_;
  size_t lasting_seen_ = 0;
  size_t temporary_seen_ = 0;
  std::optional<absl::Duration> oldest_age_;
};

}  // namespace fila::metrics

#endif  // FILA_SERVER_METRICS_QUEUE_CHOICE_H_
