// Forwards calls to the leader and handles its answers and refusals. A call or its answer may get lost, so calls are
// repeated. That is safe, because they are idempotent by task id, request id or token.
#include <algorithm>
#include <utility>

#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

// How many prepare_timeouts to wait for an answer before a call is forwarded again. The leader recognises a call that
// it still has.
constexpr int kForwardAgainAfter = 4;
// Rule 24: then the call or its answer is probably still on its way, and a copy would slow the link down further.
constexpr int kForwardAgainOnFullLinkAfter = 60;
constexpr size_t kForwardedAgainMax = 1000;  // waiting dequeues at once, and as many other calls
// Refused calls to remember. A network delivers duplicates soon.
constexpr size_t kRefusedKept = 256;

// Fills in the kind of request.
void ToWire(const Call& call, const WriteCall& write, const Now&, peer::v1::Forward* forward) {
  forward->set_in_section(write.in_section);
  switch (call.command_class) {
    case CommandClass::kReplaceMember:
      return forward->set_replace_member(call.command);
    case CommandClass::kChangeMember:
      return forward->set_change_member(call.command);
    case CommandClass::kNewWork:
      return forward->set_enqueue(call.command);
    case CommandClass::kFollowUp:
      return forward->set_command(call.command);
  }
}

void ToWire(const Call& call, DequeueCall& dequeue, const Now& now, peer::v1::Forward* forward) {
  peer::v1::ForwardedDequeue& wire = *forward->mutable_dequeue();
  *wire.mutable_lease() = dequeue.lease;
  wire.set_may_repeat(dequeue.may_repeat);
  wire.set_wait_us(std::max<int64_t>(0, absl::ToInt64Microseconds(call.wait_until - now.monotonic)));
  dequeue.may_repeat = true;  // for the case that it is sent again
}

void ToWire(const Call&, const ReadCall&, const Now&, peer::v1::Forward* forward) { forward->set_read_index(true); }

void ToWire(const Call&, const TransferCall& transfer, const Now&, peer::v1::Forward* forward) {
  forward->mutable_transfer()->set_target(ToInt(transfer.to));
}

}  // namespace

void ClientCalls::Forward(Call& call) {
  const NodeId leader = protocol_.standing().leader->epoch.node;
  calls_.Move(&call, Call::State::kForwarded);
  call.forwarded_at = now_.monotonic;
  call.forwarded_to = leader;
  call.in_doubt = call.may_be_logged;
  call.may_be_logged = true;
  peer::v1::Envelope envelope;
  peer::v1::Forward& forward = *envelope.mutable_forward();
  forward.set_call(call.id + call_base_);
  forward.set_in_doubt(call.in_doubt);
  forward.set_remaining_us(absl::ToInt64Microseconds(call.deadline - now_.monotonic));
  std::visit([&](auto& request) { ToWire(call, request, now_, &forward); }, call.request);
  protocol_.Send(leader, std::move(envelope));
}

void ClientCalls::ForwardAgain() {
  calls_.ForEach([this](Call& call) {
    // Enqueues that this node put into its log when it led itself may have been dropped. Newer ones must not overtake
    // them until it knows.
    const bool in_doubt =
        call.state == Call::State::kProposed && call.write() && call.command_class == CommandClass::kNewWork;
    const bool own = call.origin == kNoNode && !call.cancelled;
    if (own && (in_doubt || call.state == Call::State::kForwarded)) calls_.Move(&call, Call::State::kWaiting);
  });
}

// A call or its answer may be lost without a broken stream: in a cut link, or in a full queue on the way.
void ClientCalls::ForwardUnanswered() {
  if (now_.monotonic < forward_check_at_) return;
  forward_check_at_ = now_.monotonic + kForwardAgainAfter * options_.prepare_timeout;
  if (!protocol_.standing().follows()) return;
  const int patience =
      protocol_.monitor().AnyLinkFull(now_.monotonic) ? kForwardAgainOnFullLinkAfter : kForwardAgainAfter;
  const absl::Time late_from = std::max(answers_lost_until_, now_.monotonic - patience * options_.prepare_timeout);
  // Dequeues can wait for long without being lost. So they have a limit of their own, and take turns.
  size_t waiting = 0;
  size_t others = 0;
  const CallNumber begin = std::exchange(forwarded_again_through_, 0);
  calls_.ForEach([&](Call& call) {
    if (call.state != Call::State::kForwarded || call.cancelled || call.forwarded_at >= late_from) return;
    if (call.dequeue() == nullptr || call.wait_until < late_from) {
      if (++others > kForwardedAgainMax) return;
    } else {
      if (call.number <= begin || waiting >= kForwardedAgainMax) return;
      if (++waiting == kForwardedAgainMax) forwarded_again_through_ = call.number;
    }
    calls_.Move(&call, Call::State::kWaiting);
  });
  const bool more_lost = waiting == kForwardedAgainMax && late_from == answers_lost_until_;
  if (more_lost || others > kForwardedAgainMax) forward_check_at_ = now_.monotonic + options_.heartbeat_interval;
}

void ClientCalls::OnForward(NodeId from, peer::v1::Forward& forward) {
  if (!protocol_.standing().serves() || stopping_) {
    return Refuse(from, forward.call(), peer::v1::FORWARD_REFUSAL_NOT_LEADER);
  }
  if (Call* known = calls_.Find(from, forward.call()); known != nullptr) {
    known->cancelled = false;  // forwarded again while in progress
    if (forward.has_dequeue() && forward.dequeue().wait_us() <= 0) EndWait(*known);
    return;
  }
  const std::pair forwarded{from, forward.call()};
  const bool refused = std::find(refused_.begin(), refused_.end(), forwarded) != refused_.end();
  // Ignore a duplicate of the message.
  if (refused && !forward.in_doubt() && !step_.Planted(PlantedBug::kRefusalForgotten)) return;
  Call call{.origin = from, .id = forward.call(), .in_doubt = forward.in_doubt()};
  call.deadline = now_.monotonic + absl::Microseconds(forward.remaining_us());
  if (call.deadline <= now_.monotonic) return;  // its client has its answer already
  switch (forward.kind_case()) {
    case peer::v1::Forward::kEnqueue:
      call.request = WriteCall{.in_section = forward.in_section()};
      call.command_class = CommandClass::kNewWork;
      call.command = std::move(*forward.mutable_enqueue());
      break;
    case peer::v1::Forward::kCommand:
      call.request = WriteCall{.in_section = forward.in_section()};
      call.command = std::move(*forward.mutable_command());
      break;
    case peer::v1::Forward::kReplaceMember:
      call.command_class = CommandClass::kReplaceMember;
      call.command = std::move(*forward.mutable_replace_member());
      break;
    case peer::v1::Forward::kChangeMember:
      call.command_class = CommandClass::kChangeMember;
      call.command = std::move(*forward.mutable_change_member());
      break;
    case peer::v1::Forward::kDequeue:
      call.request = DequeueCall{.lease = std::move(*forward.mutable_dequeue()->mutable_lease()),
                                 .may_repeat = forward.dequeue().may_repeat()};
      call.command_class = CommandClass::kNewWork;
      call.wait_until = std::min(call.deadline, now_.monotonic + absl::Microseconds(forward.dequeue().wait_us()));
      break;
    case peer::v1::Forward::kReadIndex:
      call.request = ReadCall();
      call.command_class = CommandClass::kNewWork;
      break;
    case peer::v1::Forward::kTransfer:
      call.request = TransferCall{.to = NodeId{forward.transfer().target()}};
      break;
    case peer::v1::Forward::KIND_NOT_SET:
      return;
  }
  Add(std::move(call));
}

void ClientCalls::Refuse(NodeId to, uint64_t id, peer::v1::ForwardRefusal refusal) {
  peer::v1::Envelope envelope;
  envelope.mutable_forward_reply()->set_call(id);
  envelope.mutable_forward_reply()->set_refusal(refusal);
  protocol_.Send(to, std::move(envelope));
  const bool final = refusal == peer::v1::FORWARD_REFUSAL_OVERLOADED || refusal == peer::v1::FORWARD_REFUSAL_DISK_LOW;
  if (!final) return;
  refused_.emplace_back(to, id);
  if (refused_.size() > kRefusedKept) refused_.pop_front();
}

void ClientCalls::AnswerForwarder(Call& call, CallOutcome outcome) {
  if (std::holds_alternative<TransferCall>(call.request)) return;  // the forwarder sees for itself who leads
  if (call.cancelled) outcome = NothingReady();                    // leases that it got are released from here
  peer::v1::Envelope envelope;
  peer::v1::ForwardReply& reply = *envelope.mutable_forward_reply();
  reply.set_call(call.id);
  if (call.read()) {
    reply.set_read_index(outcome.read_index);
  } else {
    *reply.mutable_result() = std::move(outcome.result);
  }
  protocol_.Send(call.origin, std::move(envelope));
}

void ClientCalls::OnForwardReply(NodeId from, peer::v1::ForwardReply& reply) {
  const uint64_t id = reply.call() - call_base_;
  Call* call = calls_.Find(kNoNode, id);
  const bool nobody_waits = call == nullptr || call->cancelled;
  if (nobody_waits && reply.result().lease().tasks_size() > 0 && !answered_.Gave(id, reply.result().lease())) {
    Release(reply.result().lease());
  }
  if (call == nullptr) return;
  switch (reply.answer_case()) {
    case peer::v1::ForwardReply::kResult: {
      CallOutcome outcome;
      outcome.result = std::move(*reply.mutable_result());
      if (call->dequeue() && call->state == Call::State::kProposed) {
        return AnswerAndReleaseTheRest(*call, std::move(outcome));
      }
      return Answer(*call, std::move(outcome));
    }
    case peer::v1::ForwardReply::kReadIndex:
      if (!call->read()) return;
      calls_.Move(call, Call::State::kConfirming);
      call->read()->index = reply.read_index();
      confirming_.insert(call->number);
      return;
    case peer::v1::ForwardReply::kRefusal:
      return OnRefused(*call, from, reply.refusal());
    case peer::v1::ForwardReply::ANSWER_NOT_SET:
      return;
  }
}

void ClientCalls::OnRefused(Call& call, NodeId by, peer::v1::ForwardRefusal refusal) {
  // Only the node that the call was last sent to may refuse it. The refusal of an earlier leader may be outdated.
  if (call.state != Call::State::kForwarded || call.forwarded_to != by) return;
  if (call.cancelled) return calls_.Erase(call);
  if (call.write() && call.write()->own) return;
  if (refusal == peer::v1::FORWARD_REFUSAL_NOT_READY) return Answer(call, Ended(CallEnd::kNotReady));
  if (call.in_doubt && refusal != peer::v1::FORWARD_REFUSAL_NOT_LEADER) return Answer(call, Ended(CallEnd::kUnknown));
  if (refusal == peer::v1::FORWARD_REFUSAL_OVERLOADED) return Answer(call, Ended(CallEnd::kOverloaded));
  if (refusal == peer::v1::FORWARD_REFUSAL_DISK_LOW) return Answer(call, Ended(CallEnd::kDiskLow));
  // Otherwise it stays forwarded, and is sent again when a leader announces itself or after a while.
}

void ClientCalls::OnForwardCancel(NodeId from, const peer::v1::ForwardCancel& cancel) {
  Call* call = calls_.Find(from, cancel.call());
  // The forwarder always gets an answer, so that it can forget the call.
  if (call == nullptr) return Refuse(from, cancel.call(), peer::v1::FORWARD_REFUSAL_NOT_LEADER);
  call->withdrawn = true;
  if (call->state != Call::State::kParked && call->state != Call::State::kWaiting) return Cancel(*call);
  Answer(*call, NothingReady());
}

// Cancels the node's calls, except writes that are in the log. The answers to those can wait in a mailbox.
void ClientCalls::DropCallsOf(NodeId origin) {
  std::vector<Call*> dropped;
  calls_.ForEach([&](Call& call) {
    const bool decided = call.write() && call.state == Call::State::kProposed;
    if (call.origin == origin && !decided) dropped.push_back(&call);
  });
  for (Call* call : dropped) Cancel(*call);
}

}  // namespace fila::replica
