// Limits how often a higher id may take over from a lower one that leads well (rule 16). Bully wants the highest id to
// lead. Without this limit, a node that crashes again and again would interrupt the cluster each time.
//
// Only the leader asks this class. But every node keeps it up to date, in case it leads next.
#ifndef FILA_SERVER_ALGORITHMS_PREEMPTION_LIMIT_H_
#define FILA_SERVER_ALGORITHMS_PREEMPTION_LIMIT_H_

#include <algorithm>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila {

// Allows one preemption per interval. If the node that took over is lost within the interval, the interval doubles.
// After ten minutes without a preemption, it is back at its first length. Not thread-safe.
class PreemptionLimit {
 public:
  static constexpr absl::Duration kResetAfter = absl::Minutes(10);

  explicit PreemptionLimit(absl::Duration interval) : first_interval_(interval), interval_(interval) {}

  bool Allows(absl::Time now) const { return now >= allowed_from(); }
  // When the next preemption is allowed.
  absl::Time allowed_from() const { return at_ + interval_; }

  // `id` took over from a lower id, or is about to. May be called twice for one preemption.
  void OnPreemption(NodeId id, absl::Time now) {
    if (now - at_ >= std::max(kResetAfter, interval_)) interval_ = first_interval_;
    by_ = id;
    at_ = now;
  }
  // `id` was lost, or failed to lead. Counts once per preemption.
  void OnLost(NodeId id, absl::Time now) {
    if (id != by_ || now - at_ > interval_) return;
    by_ = kNoNode;
    interval_ = std::min(2 * interval_, std::max(kResetAfter, first_interval_));
  }

 private:
  absl::Duration first_interval_;
  absl::Duration interval_;
  NodeId by_ = kNoNode;  // the node that took over last; none if it was lost since
  absl::Time at_ = absl::InfinitePast();
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_PREEMPTION_LIMIT_H_
