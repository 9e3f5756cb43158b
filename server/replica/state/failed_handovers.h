// Remembers which nodes did not take over when this one handed over to them (rule "Handover"). Pure.
#ifndef FILA_SERVER_REPLICA_STATE_FAILED_HANDOVERS_H_
#define FILA_SERVER_REPLICA_STATE_FAILED_HANDOVERS_H_

#include <map>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::replica {

// It outlasts an epoch, because the cause is usually at the target. Not thread-safe.
class FailedHandovers {
 public:
  void Add(NodeId target, absl::Time now) { failed_at_[target] = now; }
  // Whether a handover to `target` has failed after that time.
  bool AnyAfter(NodeId target, absl::Time time) const {
    const auto found = failed_at_.find(target);
    return found != failed_at_.end() && found->second > time;
  }

 private:
  std::map<NodeId, absl::Time> failed_at_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_FAILED_HANDOVERS_H_
