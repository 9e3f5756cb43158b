// The callers' side of a call: takes calls in or refuses them, and cancels them. Callers are this node's clients and,
// while it leads, the nodes that forward calls to it. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_INTAKE_H_
#define FILA_SERVER_REPLICA_CALLS_INTAKE_H_

#include "fila/peer/v1/peer.pb.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/dequeue_broker.h"
#include "server/replica/calls/forwarder.h"
#include "server/replica/calls/leader_wait.h"
#include "server/replica/calls/load_limit.h"
#include "server/replica/calls/responder.h"
#include "server/replica/event.h"

namespace fila::replica {

// Not thread-safe. A call that is taken in waits for the Router.
class Intake {
 public:
  Intake(CallContext* context, const LoadLimit* load, const LeaderWait* leader_wait, Responder* responder,
         Forwarder* forwarder, DequeueBroker* dequeues)
      : context_(*context),
        load_(*load),
        leader_wait_(*leader_wait),
        responder_(*responder),
        forwarder_(*forwarder),
        dequeues_(*dequeues) {}

  // Events from this node's clients.
  void On(SubmitCommand& event);
  void On(SubmitDequeue& event);
  void On(SubmitRead& event);
  void On(SubmitTransfer& event);
  void On(CancelCall& event);
  // Refuses new calls from now on, ends those that have gone nowhere yet, and ends the wait of all dequeues.
  void On(Stop&);

  // Messages from other nodes.
  void OnForward(NodeId from, peer::v1::Forward& forward);
  void OnForwardCancel(NodeId from, const peer::v1::ForwardCancel& cancel);
  // `origin` can't be reached. It will send its calls again.
  void DropCallsOf(NodeId origin);

 private:
  void Add(Call&& call);
  void Cancel(Call& call);

  CallContext& context_;
  const LoadLimit& load_;
  const LeaderWait& leader_wait_;
  Responder& responder_;
  Forwarder& forwarder_;
  DequeueBroker& dequeues_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_INTAKE_H_
