// What all stages of a call share: the step, the rest of the replica, and the calls themselves. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_CALL_CONTEXT_H_
#define FILA_SERVER_REPLICA_CALLS_CALL_CONTEXT_H_

#include "absl/time/time.h"
#include "server/replica/calls/call_table.h"
#include "server/replica/calls/protocol.h"
#include "server/replica/step_context.h"

namespace fila::replica {

struct CallContext {
  StepContext& step;
  Protocol& protocol;
  CallTable calls = {};

  const Options& options() const { return step.options; }
  absl::Time now() const { return step.now.monotonic; }
  Standing standing() const { return protocol.standing(); }
  bool AnyLinkFull() const { return protocol.monitor().AnyLinkFull(now()); }
  // For a timer: one that has passed must not wake the node again and again.
  absl::Time IfAhead(absl::Time at) const { return at > now() ? at : absl::InfiniteFuture(); }

  // The leader that serves and can be reached; kNoNode if there is none.
  NodeId UsableLeader() const {
    const Standing current = standing();
    if (!current.leader || !current.leader->serving) return kNoNode;
    const NodeId leader = current.leader->epoch.node;
    return (leader == options().id ? current.serves() : protocol.Reachable(leader)) ? leader : kNoNode;
  }
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_CALL_CONTEXT_H_
