// Ends calls: answers this node's clients and the nodes that forwarded calls to it, and gives back the leases that
// reach nobody. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_RESPONDER_H_
#define FILA_SERVER_REPLICA_CALLS_RESPONDER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "absl/time/time.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/lease_planner.h"
#include "server/replica/calls/load_limit.h"

namespace fila::replica {

// How long to keep trying to return leases that nobody will use. After that, they expire by themselves.
inline constexpr absl::Duration kReleaseFor = absl::Seconds(60);

// How many answered dequeues to remember, so that a repeated answer does not release leases that a client has.
inline constexpr size_t kAnsweredDequeuesKept = 10'000;
// How many refused calls to remember. A network delivers duplicates soon.
inline constexpr size_t kRefusalsKept = 256;

// Not thread-safe. A client gets at most one answer, and none after it has cancelled.
class Responder {
 public:
  Responder(CallContext* context, LoadLimit* load, LeasePlanner* planner)
      : context_(*context), load_(*load), planner_(*planner) {}

  // Answers the call, and erases it.
  void Answer(Call& call, CallOutcome outcome);
  // For a dequeue in flight. It is answered now, but stays for a while, so that leases that it still gets are released.
  void AnswerEarly(Call& call, CallOutcome outcome);
  // Nobody waits for this dequeue any more. It stays in the same way.
  void Abandon(Call& call);
  // Ends the call without a result, in whatever state it is.
  void GiveUp(Call& call, CallEnd end);
  // What to tell a caller whose deadline has passed.
  CallEnd WhyTimedOut(const Call& call) const;

  // Tells a node that its call was not taken.
  void Refuse(NodeId to, uint64_t id, peer::v1::ForwardRefusal refusal);
  // Whether the call was refused for good a moment ago. Its client then knows that nothing was done.
  bool WasRefused(NodeId from, uint64_t id) const;

  // Adds a call that gives these leases back.
  void Release(const storage::v1::LeaseOutcome& leases);
  // Whether this node's client was given these leases for its call `id`. A dequeue that was sent several times may get
  // several answers. Each has either the leases that its client has, or others, which must be released.
  bool WasDelivered(uint64_t id, const storage::v1::LeaseOutcome& leases) const;

 private:
  void AnswerClient(const Call& call, CallOutcome&& outcome);
  void AnswerForwarder(Call& call, CallOutcome&& outcome);
  void RememberDelivery(uint64_t id, const storage::v1::LeaseOutcome& leases);

  CallContext& context_;
  LoadLimit& load_;
  LeasePlanner& planner_;
  std::map<uint64_t, uint64_t> first_tokens_;  // of the newest answers with leases, by call
  std::deque<uint64_t> delivered_;             // those calls, newest last
  std::deque<std::pair<NodeId, uint64_t>> refused_;
  uint64_t releases_ = 0;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_RESPONDER_H_
