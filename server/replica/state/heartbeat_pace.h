// How often a node sends heartbeats (rule 24). Pure.
//
// Nothing paces the answers to workers, so they can fill the leader's link in an instant. With one heartbeat lost and
// the next one in the link's buffer, the others would time out before they have noticed any congestion. So heartbeats
// are denser for a moment after large deliveries.
#ifndef FILA_SERVER_REPLICA_STATE_HEARTBEAT_PACE_H_
#define FILA_SERVER_REPLICA_STATE_HEARTBEAT_PACE_H_

#include <cstddef>
#include <utility>

#include "absl/time/time.h"
#include "server/replica/event.h"

namespace fila::replica {

// Not thread-safe.
class HeartbeatPace {
 public:
  explicit HeartbeatPace(absl::Duration interval) : interval_(interval) {}

  // Returns whether heartbeats are due at once.
  bool OnApplied(const Applied& event, absl::Time now) {
    size_t bytes = 0;
    for (const queue::EntryResult& entry : event.results) {
      for (const storage::v1::CommandResult& result : entry.results) {
        for (const auto& task : result.lease().tasks()) bytes += task.payload().size();
      }
    }
    return bytes >= kLargeBytes && std::exchange(dense_until_, now + kDenseIntervals * interval_) <= now;
  }

  absl::Time NextAfter(absl::Time now) const { return now + interval_ / (now < dense_until_ ? kDensity : 1); }

 private:
  static constexpr size_t kLargeBytes = 64 << 10;
  static constexpr int kDensity = 5;
  static constexpr int kDenseIntervals = 8;

  absl::Duration interval_;
  absl::Time dense_until_ = absl::InfinitePast();
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_HEARTBEAT_PACE_H_
