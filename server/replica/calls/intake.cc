#include "server/replica/calls/intake.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace fila::replica {

void Intake::On(SubmitCommand& event) {
  context_.step.lamport.Observe(event.lamport);
  Add({.id = event.ticket,
       .command_class = event.command_class,
       .command = std::move(event.command),
       .deadline = event.deadline,
       .stays = event.stays});
}

void Intake::On(SubmitDequeue& event) {
  context_.step.lamport.Observe(event.lamport);
  DequeueCall dequeue{.lease = std::move(event.lease)};
  // After a failover, the same dequeue may reach a second log. There, its request id finds the leases that it got in
  // the first. If the client set no request id, this is the first attempt, so there can't be any leases yet.
  dequeue.may_repeat = !dequeue.lease.request_id().empty();
  if (!dequeue.may_repeat) {
    dequeue.lease.set_request_id(
        absl::StrCat("\1", ToInt(context_.options().id), "-", absl::Hex(forwarder_.WireId(event.ticket))));
  }
  Add({.id = event.ticket,
       .request = std::move(dequeue),
       .command_class = CommandClass::kNewWork,
       .wait_until = std::min(event.wait_until, event.deadline),
       .deadline = event.deadline});
}

void Intake::On(SubmitRead& event) {
  context_.step.lamport.Observe(event.lamport);
  Add({.id = event.ticket, .request = ReadCall(), .command_class = CommandClass::kNewWork, .deadline = event.deadline});
}

void Intake::On(SubmitTransfer& event) {
  context_.step.lamport.Observe(event.lamport);
  const NodeId target = event.target;
  if (target != kNoNode && target != context_.options().id && !context_.protocol.monitor().Knows(target)) {
    return context_.step.Reply(event.ticket, Ended(CallEnd::kNoSuchNode));
  }
  Add({.id = event.ticket, .request = TransferCall{.to = target}, .deadline = event.deadline});
}

void Intake::OnForward(NodeId from, peer::v1::Forward& forward) {
  if (!context_.standing().serves() || context_.calls.stopping()) {
    return responder_.Refuse(from, forward.call(), peer::v1::FORWARD_REFUSAL_NOT_LEADER);
  }
  if (Call* known = context_.calls.Find(from, forward.call()); known != nullptr) {
    known->cancelled = false;  // forwarded again while in progress
    if (forward.has_dequeue() && forward.dequeue().wait_us() <= 0) dequeues_.EndWait(*known);
    return;
  }
  // The client of a refused call knows that nothing was done, so a duplicate of the message must do nothing either.
  const bool duplicate = !forward.in_doubt() && responder_.WasRefused(from, forward.call());
  if (duplicate && !context_.step.Planted(PlantedBug::kRefusalForgotten)) return;
  if (std::optional<Call> call = ForwardedCall(from, forward, context_.now())) Add(*std::move(call));
}

void Intake::Add(Call&& call) {
  if (const std::optional<CallEnd> end = leader_wait_.OnArrival(call)) return context_.step.Reply(call.id, Ended(*end));
  if (context_.calls.stopping()) return context_.step.Reply(call.id, Ended(CallEnd::kStopping));
  if (call.write() != nullptr && !call.changes_members()) call.summary = Summarize(call.command);
  load_.Classify(call);
  if (load_.HasRoomFor(call)) {
    call.arrived_at = context_.now();
    context_.calls.Add(std::move(call));
  } else if (call.is_local()) {
    context_.step.Reply(call.id, Ended(CallEnd::kOverloaded));
  } else {
    responder_.Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_OVERLOADED);
  }
}

void Intake::On(CancelCall& event) {
  if (Call* call = context_.calls.Find(kNoNode, event.ticket); call != nullptr) Cancel(*call);
}

void Intake::OnForwardCancel(NodeId from, const peer::v1::ForwardCancel& cancel) {
  Call* call = context_.calls.Find(from, cancel.call());
  // The forwarder always gets an answer, so that it can forget the call.
  if (call == nullptr) return responder_.Refuse(from, cancel.call(), peer::v1::FORWARD_REFUSAL_NOT_LEADER);
  call->withdrawn = true;
  if (call->state != CallState::kParked && call->state != CallState::kWaiting) return Cancel(*call);
  responder_.Answer(*call, NothingReady());
}

// Writes that are in the log are not cancelled. Their answers can wait in a mailbox.
void Intake::DropCallsOf(NodeId origin) {
  std::vector<Call*> dropped;
  context_.calls.ForEach([&](Call& call) {
    const bool decided = call.write() != nullptr && call.state == CallState::kProposed;
    if (call.origin == origin && !decided) dropped.push_back(&call);
  });
  for (Call* call : dropped) Cancel(*call);
}

// A dequeue that may still get leases stays until it ends, so that they are released.
void Intake::Cancel(Call& call) {
  const bool bound_for_log = call.state == CallState::kAdmitted || call.state == CallState::kProposed;
  if (call.dequeue() != nullptr && call.state == CallState::kForwarded) {
    forwarder_.Withdraw(call);
    responder_.Abandon(call);
  } else if (call.dequeue() != nullptr && bound_for_log) {
    responder_.Abandon(call);
  } else if (bound_for_log) {
    call.cancelled = true;  // it goes on, but nobody gets the answer
  } else {
    context_.calls.Erase(call);
  }
}

void Intake::On(Stop&) {
  context_.calls.BeginStop();
  std::vector<Call*> unsent;
  std::vector<Call*> forwarded;
  const bool has_leader = context_.standing().leader.has_value();
  context_.calls.ForEach([&](Call& call) {
    const bool waits = call.state == CallState::kWaiting || call.state == CallState::kForSection;
    // A leader soon takes what ends leases. Otherwise their tasks would wait until the leases expire.
    const bool goes_on = has_leader && call.command_class == CommandClass::kFollowUp;
    if (!call.may_be_logged && waits && call.is_local() && !goes_on) unsent.push_back(&call);
    if (call.state == CallState::kParked) unsent.push_back(&call);
    if (call.state == CallState::kForwarded && call.dequeue() != nullptr && !call.cancelled) forwarded.push_back(&call);
  });
  for (Call* call : unsent) {
    if (call->state == CallState::kParked) {
      dequeues_.EndWait(*call);
    } else {
      responder_.Answer(*call, Ended(CallEnd::kStopping));
    }
  }
  for (Call* call : forwarded) forwarder_.EndWait(*call);
}

}  // namespace fila::replica
