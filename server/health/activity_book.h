// The Activity of all queues. It is neither stored nor replicated: each node counts what it applies.
#ifndef FILA_SERVER_HEALTH_ACTIVITY_BOOK_H_
#define FILA_SERVER_HEALTH_ACTIVITY_BOOK_H_

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <unordered_map>

#include "absl/time/time.h"
#include "server/health/activity.h"

namespace fila::health {

// About 10 MiB. That is twice as many as are judged, which leaves room for the deleted ones between two readings.
inline constexpr size_t kActivitiesMax = 20'000;

// Queues go by number. Only a reading knows which of them exist, so it drops the others. Thread-safe.
class ActivityBook {
 public:
  void Add(std::span<const TaskEvent> events, std::span<const TaskTime> times, absl::Time now);
  // For a node that has skipped a part of the log. The totals stay.
  void ForgetTrends();

  uint64_t BeginReading();
  Activity Read(uint32_t queue);
  // Forgets the queues that were neither read nor first counted since that reading began.
  void EndReading(uint64_t reading);

 private:
  struct Entry {
    Activity activity = {};
    uint64_t kept_for = 0;  // readings up to this one don't forget it
  };

  template <typename Item>
  void AddAll(std::span<const Item> items, absl::Time now);

  std::mutex mutex_;  // guards everything below
  std::unordered_map<uint32_t, Entry> queues_;
  uint64_t readings_ = 0;
};

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_ACTIVITY_BOOK_H_
