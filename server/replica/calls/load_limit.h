// Backpressure: refuses enqueues early, so that those which the node takes on finish soon. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_LOAD_LIMIT_H_
#define FILA_SERVER_REPLICA_CALLS_LOAD_LIMIT_H_

#include "absl/time/time.h"
#include "common/base/aimd_limit.h"
#include "server/replica/calls/call_context.h"

namespace fila::replica {

// An enqueue should take no longer than this. If one does, the node takes on less at the same time.
inline constexpr absl::Duration kEnqueueTimeMax = absl::Milliseconds(400);

// Not thread-safe.
class LoadLimit {
 public:
  explicit LoadLimit(const CallContext* context) : context_(*context), limit_(context->options().limits.enqueue_work) {}

  // Marks a new call as large or crowded.
  void Classify(Call& call) const;
  // For a classified call that is not in the table yet.
  bool HasRoomFor(const Call& call) const;
  // For a call that is still in the table.
  void OnEnded(const Call& call, CallEnd end);

 private:
  const CallContext& context_;
  AimdLimit limit_;  // for CallTable::enqueue_work
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_LOAD_LIMIT_H_
