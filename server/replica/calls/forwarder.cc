#include "server/replica/calls/forwarder.h"

#include <algorithm>
#include <utility>

#include "common/base/invariant.h"

namespace fila::replica {
namespace {

// How many prepare_timeouts to wait for an answer before a call is forwarded again.
constexpr int kForwardAgainAfter = 4;
// Rule "Pacing": then the call or its answer is probably still on its way, and a copy would slow the link down further.
constexpr int kForwardAgainOnFullLinkAfter = 60;
constexpr size_t kForwardedAgainMax = 1000;  // waiting dequeues at once, and as many other calls

// Fills in the kind of request.
void ToWire(const Call& call, const WriteCall& write, absl::Time, peer::v1::Forward* forward) {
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

void ToWire(const Call& call, DequeueCall& dequeue, absl::Time now, peer::v1::Forward* forward) {
  peer::v1::ForwardedDequeue& wire = *forward->mutable_dequeue();
  *wire.mutable_lease() = dequeue.lease;
  wire.set_may_repeat(dequeue.may_repeat);
  wire.set_wait_us(std::max<int64_t>(0, absl::ToInt64Microseconds(call.wait_until - now)));
  dequeue.may_repeat = true;  // for the case that it is sent again
}

void ToWire(const Call&, const ReadCall&, absl::Time, peer::v1::Forward* forward) { forward->set_read_index(true); }

void ToWire(const Call&, const TransferCall& transfer, absl::Time, peer::v1::Forward* forward) {
  forward->mutable_transfer()->set_target(ToInt(transfer.to));
}

}  // namespace

std::optional<Call> ForwardedCall(NodeId from, peer::v1::Forward& forward, absl::Time now) {
  Call call{.origin = from,
            .id = forward.call(),
            .deadline = now + absl::Microseconds(forward.remaining_us()),
            .forward = {.in_doubt = forward.in_doubt()}};
  if (call.deadline <= now) return std::nullopt;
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
      call.wait_until = std::min(call.deadline, now + absl::Microseconds(forward.dequeue().wait_us()));
      break;
    case peer::v1::Forward::kReadIndex:
      call.request = ReadCall();
      call.command_class = CommandClass::kNewWork;
      break;
    case peer::v1::Forward::kTransfer:
      call.request = TransferCall{.to = NodeId{forward.transfer().target()}};
      break;
    case peer::v1::Forward::KIND_NOT_SET:
      return std::nullopt;
  }
  return call;
}

Forwarder::Forwarder(CallContext* context, Responder* responder, ReadRounds* reads)
    : context_(*context),
      responder_(*responder),
      reads_(*reads),
      id_base_(context->options().seed * 0x9e3779b97f4a7c15U) {}

NodeId Forwarder::OtherLeader() const {
  const std::optional<KnownLeader> leader = context_.standing().leader;
  return leader && leader->epoch.node != context_.options().id ? leader->epoch.node : kNoNode;
}

void Forwarder::Forward(Call& call) {
  const std::optional<KnownLeader> leader = context_.standing().leader;
  FILA_INVARIANT(leader && call.is_local(), "a call is forwarded to a leader, and only by its client's node");
  context_.calls.Move(call, CallState::kForwarded);
  call.forward = {.at = context_.now(), .to = leader->epoch.node, .in_doubt = call.may_be_logged};
  call.may_be_logged = true;
  peer::v1::Envelope envelope;
  peer::v1::Forward& forward = *envelope.mutable_forward();
  forward.set_call(WireId(call.id));
  forward.set_in_doubt(call.forward.in_doubt);
  forward.set_remaining_us(absl::ToInt64Microseconds(call.deadline - context_.now()));
  std::visit([&](auto& request) { ToWire(call, request, context_.now(), &forward); }, call.request);
  context_.protocol.Send(call.forward.to, std::move(envelope));
}

void Forwarder::Withdraw(const Call& call) {
  const NodeId leader = OtherLeader();
  if (leader == kNoNode) return;
  peer::v1::Envelope envelope;
  envelope.mutable_forward_cancel()->set_call(WireId(call.id));
  context_.protocol.Send(leader, std::move(envelope));
}

void Forwarder::EndWait(Call& call) {
  call.wait_until = context_.now();
  if (OtherLeader() != kNoNode) Forward(call);
}

void Forwarder::RetryAll() {
  context_.calls.ForEach([this](Call& call) {
    // Enqueues that this node put into its log when it led itself may have been dropped. Newer ones must not overtake
    // them until it knows.
    const bool in_doubt = call.state == CallState::kProposed && call.is_enqueue();
    if (call.is_local() && !call.cancelled && (in_doubt || call.state == CallState::kForwarded)) {
      context_.calls.Move(call, CallState::kWaiting);
    }
  });
}

// A call or its answer may be lost without a broken stream: in a cut link, or in a full queue on the way.
void Forwarder::RetryOverdue() {
  const absl::Time now = context_.now();
  const Options& options = context_.options();
  if (now < check_at_) return;
  check_at_ = now + kForwardAgainAfter * options.prepare_timeout;
  if (!context_.standing().follows()) return;
  const int patience = context_.AnyLinkFull() ? kForwardAgainOnFullLinkAfter : kForwardAgainAfter;
  const absl::Time late_from = std::max(answers_lost_until_, now - patience * options.prepare_timeout);
  // Dequeues can wait for long without being lost. So they have a limit of their own, and take turns.
  size_t waiting = 0;
  size_t others = 0;
  const CallNumber begin = std::exchange(retried_through_, 0);
  context_.calls.ForEach([&](Call& call) {
    if (call.state != CallState::kForwarded || call.cancelled || call.forward.at >= late_from) return;
    if (call.dequeue() == nullptr || call.wait_until < late_from) {
      if (++others > kForwardedAgainMax) return;
    } else {
      if (call.number <= begin || waiting >= kForwardedAgainMax) return;
      if (++waiting == kForwardedAgainMax) retried_through_ = call.number;
    }
    context_.calls.Move(call, CallState::kWaiting);
  });
  const bool more_lost = waiting == kForwardedAgainMax && late_from == answers_lost_until_;
  if (more_lost || others > kForwardedAgainMax) check_at_ = now + options.heartbeat_interval;
}

void Forwarder::OnReply(NodeId from, peer::v1::ForwardReply& reply) {
  const uint64_t id = reply.call() - id_base_;
  Call* call = context_.calls.Find(kNoNode, id);
  const bool nobody_waits = call == nullptr || call->cancelled;
  const storage::v1::LeaseOutcome& leases = reply.result().lease();
  if (nobody_waits && leases.tasks_size() > 0 && !responder_.WasDelivered(id, leases)) responder_.Release(leases);
  if (call == nullptr) return;
  switch (reply.answer_case()) {
    case peer::v1::ForwardReply::kResult: {
      CallOutcome outcome{.result = std::move(*reply.mutable_result())};
      // This node has become the leader meanwhile, and its own entry may lease more.
      const bool also_proposed = call->dequeue() != nullptr && call->state == CallState::kProposed;
      if (also_proposed) return responder_.AnswerEarly(*call, std::move(outcome));
      return responder_.Answer(*call, std::move(outcome));
    }
    case peer::v1::ForwardReply::kReadIndex:
      if (call->read() != nullptr) reads_.OnReadIndex(*call, reply.read_index());
      return;
    case peer::v1::ForwardReply::kRefusal:
      return OnRefused(*call, from, reply.refusal());
    case peer::v1::ForwardReply::ANSWER_NOT_SET:
      return;
  }
}

void Forwarder::OnRefused(Call& call, NodeId by, peer::v1::ForwardRefusal refusal) {
  // Only the node that the call was last sent to may refuse it. The refusal of an earlier leader may be outdated.
  if (call.state != CallState::kForwarded || call.forward.to != by) return;
  if (call.cancelled) return context_.calls.Erase(call);
  if (call.write() != nullptr && call.write()->own) return;
  const auto end = [&](CallEnd why) { responder_.Answer(call, Ended(why)); };
  if (refusal == peer::v1::FORWARD_REFUSAL_NOT_READY) return end(CallEnd::kNotReady);
  if (call.forward.in_doubt && refusal != peer::v1::FORWARD_REFUSAL_NOT_LEADER) return end(CallEnd::kUnknown);
  if (refusal == peer::v1::FORWARD_REFUSAL_OVERLOADED) return end(CallEnd::kOverloaded);
  if (refusal == peer::v1::FORWARD_REFUSAL_DISK_LOW) return end(CallEnd::kDiskLow);
  // Otherwise it stays forwarded, and is sent again when a leader announces itself or after a while.
}

}  // namespace fila::replica
