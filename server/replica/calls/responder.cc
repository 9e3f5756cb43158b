#include "server/replica/calls/responder.h"

#include <algorithm>

#include "common/base/invariant.h"
#include "server/common/tasks/lease_outcome.h"

namespace fila::replica {

void Responder::Answer(Call& call, CallOutcome outcome) {
  planner_.NoLongerAsked(call);
  load_.OnEnded(call, outcome.end);
  if (call.is_local()) {
    AnswerClient(call, std::move(outcome));
  } else if (outcome.end == CallEnd::kDone && (!call.cancelled || call.withdrawn)) {
    AnswerForwarder(call, std::move(outcome));
  } else if (outcome.end == CallEnd::kDiskLow) {
    Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_DISK_LOW);
  } else if (outcome.end == CallEnd::kNotReady) {
    Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_NOT_READY);
  }
  // In the other cases, the call ends at its own node's deadline.
  context_.calls.Erase(call);
}

void Responder::AnswerEarly(Call& call, CallOutcome outcome) {
  AnswerClient(call, std::move(outcome));
  Abandon(call);
}

void Responder::Abandon(Call& call) {
  FILA_INVARIANT(call.dequeue() != nullptr, "only a dequeue can get leases later");
  call.cancelled = true;
  context_.calls.Postpone(call, context_.now() + kReleaseFor);
}

void Responder::GiveUp(Call& call, CallEnd end) {
  if (call.dequeue() != nullptr && call.in_flight() && !call.cancelled) return AnswerEarly(call, Ended(end));
  Answer(call, Ended(end));
}

// Load can only be the reason if the leader commits anything at all: one that was just cut off commits nothing, and
// does not know yet that it has lost its quorum.
CallEnd Responder::WhyTimedOut(const Call& call) const {
  if (call.may_be_logged) return CallEnd::kUnknown;
  const Standing standing = context_.standing();
  if (!standing.leader || !standing.leader->serving) return CallEnd::kNoLeader;
  if (standing.old_rules && call.is_command_of_client()) return CallEnd::kOldRules;
  const bool commits = standing.committed_at >= call.arrived_at &&
                       context_.now() < standing.committed_at + 2 * context_.options().heartbeat_interval;
  return standing.leads && !commits ? CallEnd::kNoLeader : CallEnd::kOverloaded;
}

// The end of a call is an event for the Lamport clock, even if no client of this node waits for it.
void Responder::AnswerClient(const Call& call, CallOutcome&& outcome) {
  if (!call.is_local() || call.cancelled || (call.write() != nullptr && call.write()->own)) {
    context_.step.lamport.Tick();
    return;
  }
  RememberDelivery(call.id, outcome.result.lease());
  context_.step.Reply(call.id, std::move(outcome));
}

void Responder::AnswerForwarder(Call& call, CallOutcome&& outcome) {
  if (call.transfer() != nullptr) return;        // the forwarder sees for itself who leads
  if (call.cancelled) outcome = NothingReady();  // leases that it got are released from here
  peer::v1::Envelope envelope;
  peer::v1::ForwardReply& reply = *envelope.mutable_forward_reply();
  reply.set_call(call.id);
  if (call.read() != nullptr) {
    reply.set_read_index(outcome.read_index);
  } else {
    *reply.mutable_result() = std::move(outcome.result);
  }
  context_.protocol.Send(call.origin, std::move(envelope));
}

void Responder::Refuse(NodeId to, uint64_t id, peer::v1::ForwardRefusal refusal) {
  peer::v1::Envelope envelope;
  envelope.mutable_forward_reply()->set_call(id);
  envelope.mutable_forward_reply()->set_refusal(refusal);
  context_.protocol.Send(to, std::move(envelope));
  const bool final = refusal == peer::v1::FORWARD_REFUSAL_OVERLOADED || refusal == peer::v1::FORWARD_REFUSAL_DISK_LOW;
  if (!final) return;
  refused_.emplace_back(to, id);
  if (refused_.size() > kRefusalsKept) refused_.pop_front();
}

bool Responder::WasRefused(NodeId from, uint64_t id) const {
  return std::ranges::find(refused_, std::pair(from, id)) != refused_.end();
}

void Responder::Release(const storage::v1::LeaseOutcome& leases) {
  // The highest bit keeps its id apart from all tickets.
  context_.calls.Add({.id = (uint64_t{1} << 63) | ++releases_,
                      .request = WriteCall{.own = true},
                      .command = ReleaseOf(leases.queue(), leases),
                      .deadline = context_.now() + kReleaseFor,
                      .stays = true});
}

void Responder::RememberDelivery(uint64_t id, const storage::v1::LeaseOutcome& leases) {
  if (leases.tasks_size() == 0 || !first_tokens_.emplace(id, leases.tasks(0).token()).second) return;
  delivered_.push_back(id);
  if (delivered_.size() <= kAnsweredDequeuesKept) return;
  first_tokens_.erase(delivered_.front());
  delivered_.pop_front();
}

bool Responder::WasDelivered(uint64_t id, const storage::v1::LeaseOutcome& leases) const {
  const auto first = first_tokens_.find(id);
  return first != first_tokens_.end() && leases.tasks_size() > 0 && first->second == leases.tasks(0).token();
}

}  // namespace fila::replica
