// What a node's threads share about the wall clock. While clocks are right, using it takes no lock.
#ifndef FILA_SERVER_NODE_BASE_WALL_TIME_H_
#define FILA_SERVER_NODE_BASE_WALL_TIME_H_

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/time/time.h"
#include "server/node/base/dates.h"

namespace fila::node {

// Thread-safe.
class WallTime {
 public:
  struct Step {
    int64_t at_us = 0;   // the cluster time at which it was first seen
    int64_t lag_us = 0;  // this machine's clock minus cluster time, just after it
  };

  // Null if cluster time has always agreed with the wall clock.
  std::shared_ptr<const Dates> dates() const {
    if (!has_dates_.load()) return nullptr;
    const std::lock_guard lock(mutex_);
    return dates_;
  }
  void SetDates(storage::v1::StoredClock stored) {
    const std::lock_guard lock(mutex_);
    has_dates_ = !stored.spans().empty();
    dates_ = std::make_shared<const Dates>(std::move(stored));
  }
  int64_t ToWall(int64_t cluster_us) const {
    const std::shared_ptr<const Dates> known = dates();
    return known == nullptr ? cluster_us : known->ToWall(cluster_us);
  }

  // Takes both clocks at one moment.
  void NoteOwnClock(int64_t cluster_us, absl::Time wall) {
    const int64_t lag_us = absl::ToUnixMicros(wall) - cluster_us;
    if (std::abs(lag_us - own_lag_us_.load(std::memory_order_relaxed)) <= kClockToleranceUs / 2) return;
    const std::lock_guard lock(mutex_);
    if (own_lag_us_.exchange(lag_us) == kNoLagUs) began_behind_ = lag_us > kClockToleranceUs;
    own_step_us_ = cluster_us;
  }
  // The last step of this machine's clock against cluster time. The first reading counts as one.
  Step own_step() const {
    const std::lock_guard lock(mutex_);
    return {.at_us = own_step_us_, .lag_us = own_lag_us_};
  }
  // Whether cluster time was behind this machine's clock at the first reading.
  bool began_behind() const { return began_behind_; }

 private:
  static constexpr int64_t kNoLagUs = INT64_MAX / 2;

  mutable std::mutex mutex_;
  std::atomic<bool> has_dates_{false};
  std::shared_ptr<const Dates> dates_;
  std::atomic<int64_t> own_lag_us_{kNoLagUs};
  std::atomic<bool> began_behind_{false};
  int64_t own_step_us_ = 0;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_WALL_TIME_H_
