// Long polls on the leader: parks dequeues until LeasePlanner finds them worth a lease, ends their wait, and decides
// what follows from a lease's result. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_DEQUEUE_BROKER_H_
#define FILA_SERVER_REPLICA_CALLS_DEQUEUE_BROKER_H_

#include <set>

#include "server/common/tasks/lease_outcome.h"
#include "server/replica/calls/batcher.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/lease_planner.h"
#include "server/replica/calls/read_rounds.h"
#include "server/replica/calls/responder.h"

namespace fila::replica {

// Not thread-safe. Every lease that a dequeue gets is delivered or released.
class DequeueBroker {
 public:
  DequeueBroker(CallContext* context, LeasePlanner* planner, Batcher* batcher, ReadRounds* reads, Responder* responder)
      : context_(*context), planner_(*planner), batcher_(*batcher), reads_(*reads), responder_(*responder) {}

  // Parks the dequeue, or admits its lease at once.
  void Admit(Call& call);
  // The caller no longer waits for tasks. A dequeue in flight is answered when its entry is applied.
  void EndWait(Call& call);
  // For a parked dequeue. If its wait is over, it is answered, goes into the log, or becomes overdue.
  void OnDue(Call& call);
  // Looks again at the overdue ones.
  void RetryOverdue();
  // The dequeue's lease command is applied. `hints` came with its result.
  void OnApplied(Call& call, storage::v1::CommandResult& result, const queue::Hints& hints);

 private:
  bool AreTooOld(const storage::v1::LeaseOutcome& leases, const DequeueCall& dequeue) const;
  void Withhold(Call& call, const storage::v1::LeaseOutcome& leases);
  void OnPutOff(Call& call);
  void OnNoTask(Call& call, EmptyReason reason, const queue::Hints& hints);

  CallContext& context_;
  LeasePlanner& planner_;
  Batcher& batcher_;
  ReadRounds& reads_;
  Responder& responder_;
  std::set<CallNumber> overdue_;  // parked past their wait, because the planner's hints may be stale
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_DEQUEUE_BROKER_H_
