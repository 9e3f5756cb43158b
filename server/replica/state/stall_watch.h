// Rule 18: keeps a stalled log from ending leases. Pure; not thread-safe.
//
// While entries can't be committed, no worker can extend its lease, and none gets the leases that those entries grant.
// If such a lease expired, its task would lose an attempt, and might run twice at the same time. So a batch spares the
// leases that would end during a stall, until the workers and the leader have had time to extend or release them.
#ifndef FILA_SERVER_REPLICA_STATE_STALL_WATCH_H_
#define FILA_SERVER_REPLICA_STATE_STALL_WATCH_H_

#include <cstdint>
#include <deque>

#include "common/cluster/ids.h"

namespace fila::replica {

// An entry has stalled if it takes this long to be applied. That is half of the shortest lease.
inline constexpr int64_t kStallUs = 500'000;
// Leases are spared for this long after it is applied.
inline constexpr int64_t kAfterStallUs = 2'000'000;

// All times are cluster times.
class StallWatch {
 public:
  // The entries up to `index` have waited since this time.
  void OnProposed(LogIndex index, int64_t since_us) { waiting_.push_back({.index = index, .since_us = since_us}); }

  void OnApplied(LogIndex index, int64_t now_us) {
    while (!stalled_.empty() && stalled_.front().until_us <= now_us) stalled_.pop_front();
    for (; !waiting_.empty() && waiting_.front().index <= index; waiting_.pop_front()) {
      const int64_t since_us = waiting_.front().since_us;
      if (now_us - since_us >= kStallUs) stalled_.push_back({.since_us = since_us, .until_us = now_us + kAfterStallUs});
    }
  }

  // For Batch.expire_before_us. It moves on even if every entry stalls, so leases still end on a slow disk.
  int64_t ExpireBeforeUs(int64_t now_us) const {
    for (const Stalled& entry : stalled_) {
      if (entry.until_us > now_us) return entry.since_us;
    }
    return !waiting_.empty() && now_us - waiting_.front().since_us >= kStallUs ? waiting_.front().since_us : 0;
  }

 private:
  struct Waiting {
    LogIndex index = 0;
    int64_t since_us = 0;
  };
  struct Stalled {
    int64_t since_us = 0;
    int64_t until_us = 0;
  };

  std::deque<Waiting> waiting_;
  std::deque<Stalled> stalled_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_STALL_WATCH_H_
