// Client calls on one node, from arrival to answer. Each stage has an owner, which uses only those listed below it:
//
//   Intake         takes calls in, refuses and cancels them
//   Router         takes waiting calls to the leader, or to the stage for their kind
//   LeaderWait     ends calls that have waited too long for a leader
//   WriteSection   decides whose batch comes next
//   DequeueBroker  parks dequeues, and handles their results
//   Batcher        packs calls into log entries
//   Forwarder      sends calls to the leader, and takes its answers
//   ReadRounds     linearizable reads
//   Responder      answers calls, and releases leases that reach nobody
//   LeasePlanner   decides which dequeues are worth a place in the log
//   LoadLimit      backpressure
//
// CallTable owns the calls, and call.cc lists their transitions. This class connects the stages, and runs them in
// order. They use the rest of the replica through `Protocol`. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_CLIENT_CALLS_H_
#define FILA_SERVER_REPLICA_CALLS_CLIENT_CALLS_H_

#include "absl/time/time.h"
#include "server/replica/calls/batcher.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/dequeue_broker.h"
#include "server/replica/calls/forwarder.h"
#include "server/replica/calls/intake.h"
#include "server/replica/calls/leader_wait.h"
#include "server/replica/calls/lease_planner.h"
#include "server/replica/calls/load_limit.h"
#include "server/replica/calls/read_rounds.h"
#include "server/replica/calls/responder.h"
#include "server/replica/calls/router.h"
#include "server/replica/calls/write_section.h"
#include "server/replica/replica.h"

namespace fila::replica {

// Not thread-safe.
class ClientCalls {
 public:
  // `step` and `protocol` must outlive this object.
  ClientCalls(StepContext* step, Protocol* protocol) : context_{.step = *step, .protocol = *protocol} {}
  ClientCalls(const ClientCalls&) = delete;
  ClientCalls& operator=(const ClientCalls&) = delete;

  // The stages that get events and messages directly.
  Intake& intake() { return intake_; }
  Forwarder& forwarder() { return forwarder_; }
  WriteSection& section() { return section_; }

  // Changes in the protocol.
  void OnServing(Epoch epoch) { planner_.OnServing(epoch); }
  // This node does not lead.
  void OnSteppedDown();
  // Another log has replaced the end of this node's.
  void OnLogAdopted() { batcher_.ResubmitDropped(0); }
  void OnApplied(Applied& event);
  // The task state was replaced by a copy from another node, which reflects the entries up to `index`.
  void OnStateReplaced(LogIndex index);
  void On(StoreLag& event) { batcher_.OnStoreLag(event); }
  void OnTransferFailed(CallNumber call) { router_.OnTransferFailed(call); }

  // The two parts of a step: answer, forward or admit calls; then propose batches.
  void Route();
  void Propose();

  bool empty() const { return context_.calls.empty(); }
  bool AwaitsResultOf(LogIndex index) const { return batcher_.AwaitsResultOf(index); }
  absl::Time NextWake() const;
  void Describe(View* view) const;

 private:
  void EndDueCalls();
  void FinishEntry(queue::EntryResult& entry, const queue::Hints& hints);
  void FinishWrite(Call& call, storage::v1::CommandResult& result, LogIndex index);

  CallContext context_;
  LoadLimit load_{&context_};
  LeasePlanner planner_{&context_};
  Responder responder_{&context_, &load_, &planner_};
  ReadRounds reads_{&context_, &responder_};
  Forwarder forwarder_{&context_, &responder_, &reads_};
  Batcher batcher_{&context_, &planner_};
  DequeueBroker dequeues_{&context_, &planner_, &batcher_, &reads_, &responder_};
  WriteSection section_{&context_, &forwarder_, &batcher_};
  LeaderWait leader_wait_{&context_, &responder_};
  Router router_{&context_, &responder_, &reads_, &batcher_, &dequeues_, &section_};
  Intake intake_{&context_, &load_, &leader_wait_, &responder_, &forwarder_, &dequeues_};
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_CLIENT_CALLS_H_
