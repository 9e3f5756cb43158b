// Sends the calls of this node's clients to the leader, and handles its answers and refusals. A call or its answer may
// get lost, so calls are repeated. That is safe, because commands are idempotent by task id, token or request id, and
// the leader recognises a call that it still has. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_FORWARDER_H_
#define FILA_SERVER_REPLICA_CALLS_FORWARDER_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/read_rounds.h"
#include "server/replica/calls/responder.h"

namespace fila::replica {

// On the leader: the call that `from` has forwarded. Takes the message's content. Empty if the call's deadline has
// passed, so that its client has an answer already, or if its kind is unknown.
std::optional<Call> ForwardedCall(NodeId from, peer::v1::Forward& forward, absl::Time now);

// Not thread-safe.
class Forwarder {
 public:
  Forwarder(CallContext* context, Responder* responder, ReadRounds* reads);

  // How other nodes know the call with this ticket. An answer for an earlier process of this node matches no call.
  uint64_t WireId(Ticket ticket) const { return ticket + id_base_; }

  // A leader must be known.
  void Forward(Call& call);
  // Asks the leader, if that is another node, to end a forwarded dequeue.
  void Withdraw(const Call& call);
  // The same, but the client still waits. So the leader answers at once, with the leases in progress if there are any.
  void EndWait(Call& call);
  void OnReply(NodeId from, peer::v1::ForwardReply& reply);

  // A leader appeared, or can be reached again. All unanswered calls wait to be sent again.
  void RetryAll();
  // The same for calls whose answer is overdue.
  void RetryOverdue();
  // The leader's messages now come through a relay, so answers may have been lost on the way before.
  void OnAnswersLost() { answers_lost_until_ = check_at_ = context_.now(); }

 private:
  // The leader as far as this node knows; kNoNode if there is none, or if it is this node.
  NodeId OtherLeader() const;
  void OnRefused(Call& call, NodeId by, peer::v1::ForwardRefusal refusal);

  CallContext& context_;
  Responder& responder_;
  ReadRounds& reads_;
  const uint64_t id_base_;
  absl::Time check_at_ = absl::InfinitePast();
  CallNumber retried_through_ = 0;                        // where the last check ended, if more dequeues were late
  absl::Time answers_lost_until_ = absl::InfinitePast();  // answers to calls forwarded before this time may be lost
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_FORWARDER_H_
