// Takes each waiting call to its next stage: on the leader to the class for its kind, and on a follower to the leader.
// Calls keep waiting while there is no leader, or while it is handing over. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_ROUTER_H_
#define FILA_SERVER_REPLICA_CALLS_ROUTER_H_

#include <variant>

#include "absl/time/time.h"
#include "server/replica/calls/batcher.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/dequeue_broker.h"
#include "server/replica/calls/read_rounds.h"
#include "server/replica/calls/responder.h"
#include "server/replica/calls/write_section.h"

namespace fila::replica {

// Not thread-safe.
class Router {
 public:
  Router(CallContext* context, Responder* responder, ReadRounds* reads, Batcher* batcher, DequeueBroker* dequeues,
         WriteSection* section)
      : context_(*context),
        responder_(*responder),
        reads_(*reads),
        batcher_(*batcher),
        dequeues_(*dequeues),
        section_(*section) {}

  // Routes the calls in state kWaiting, oldest first.
  void Run();
  // The entry of this write had no budget left for it.
  void OnPutOff(Call& call);
  void OnTransferFailed(CallNumber number);
  // This node does not lead. Calls of its own clients wait for the next leader. Other nodes send theirs to that leader
  // themselves.
  void ReturnToWaiting();

  // Whether commands have had to wait for a leader with Standing::old_rules, and still must.
  bool held_by_old_rules() const { return probed_at_ != absl::InfinitePast() && context_.standing().old_rules; }

 private:
  void TraceWaiting(NodeId leader);
  void ProbeRules();
  void SendToLeader(Call& call);
  void RefuseAsNotLeader(Call& call);
  void Admit(Call& call);
  void AdmitWrite(Call& call);
  void AdmitMemberChange(Call& call);
  void AdmitTransfer(Call& call);
  bool TransferDone(TransferCall* transfer) const;

  CallContext& context_;
  Responder& responder_;
  ReadRounds& reads_;
  Batcher& batcher_;
  DequeueBroker& dequeues_;
  WriteSection& section_;
  bool waiting_traced_ = false;
  absl::Time probed_at_ = absl::InfinitePast();  // whether the leader has Standing::old_rules
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_ROUTER_H_
