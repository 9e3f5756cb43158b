#include "server/replica/calls/router.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace fila::replica {

void Router::Run() {
  CallTable& calls = context_.calls;
  const Standing standing = context_.standing();
  const NodeId leader = context_.UsableLeader();
  TraceWaiting(leader);
  if (leader == kNoNode || (standing.serves() && !standing.admits)) return;
  if (standing.old_rules) ProbeRules();
  for (const CallNumber number : std::vector<CallNumber>(calls.waiting().begin(), calls.waiting().end())) {
    Call& call = *calls.Find(number);
    if (standing.serves()) {
      Admit(call);
    } else if (!standing.old_rules || !call.is_command_of_client()) {
      SendToLeader(call);
    }
  }
}

// Rule "Mailboxes": calls wait if there is no leader. Traced once for all that wait together.
void Router::TraceWaiting(NodeId leader) {
  const size_t calls = context_.calls.waiting().size();
  if (calls == 0) {
    waiting_traced_ = false;
  } else if (leader != kNoNode && std::exchange(waiting_traced_, false)) {
    context_.step.Trace(absl::StrCat("mailbox_deliver calls=", calls, " leader=", ToInt(leader)));
  } else if (leader == kNoNode && !std::exchange(waiting_traced_, true)) {
    context_.step.Trace(absl::StrCat("mailbox_push calls=", calls));
  }
}

// An empty release changes no task. If its batch names today's rules, they are kept, and the wait is over.
void Router::ProbeRules() {
  if (context_.now() < probed_at_ + context_.options().heartbeat_timeout) return;
  const auto is_held = [this](CallNumber number) { return context_.calls.Find(number)->is_command_of_client(); };
  if (std::ranges::none_of(context_.calls.waiting(), is_held)) return;
  probed_at_ = context_.now();
  responder_.Release({});
}

void Router::SendToLeader(Call& call) {
  if (!call.is_local()) return RefuseAsNotLeader(call);
  if (call.transfer() != nullptr && TransferDone(call.transfer())) {
    return responder_.Answer(call, Ended(CallEnd::kDone));
  }
  section_.Forward(call);
}

void Router::RefuseAsNotLeader(Call& call) {
  responder_.Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_NOT_LEADER);
  context_.calls.Erase(call);
}

void Router::Admit(Call& call) {
  if (call.dequeue() != nullptr) return dequeues_.Admit(call);
  if (call.read() != nullptr) return reads_.Admit(call);
  if (call.transfer() != nullptr) return AdmitTransfer(call);
  if (call.changes_members()) return AdmitMemberChange(call);
  AdmitWrite(call);
}

void Router::AdmitWrite(Call& call) {
  const Room room = call.is_enqueue() && !call.may_be_logged ? context_.protocol.RoomForTasks() : Room::kHere;
  // This node hands over as soon as a node with room is ready to lead.
  if (room == Room::kElsewhere && context_.now() < call.arrived_at + context_.options().heartbeat_timeout) return;
  if (room != Room::kHere) return responder_.Answer(call, Ended(CallEnd::kDiskLow));
  batcher_.AdmitWrite(call);
}

void Router::AdmitMemberChange(Call& call) {
  Protocol& protocol = context_.protocol;
  auto result = call.command_class == CommandClass::kReplaceMember ? protocol.ReplaceMember(call.command)
                                                                   : protocol.ChangeMember(call.command);
  if (auto* outcome = std::get_if<CallOutcome>(&result)) return responder_.Answer(call, std::move(*outcome));
  if (const auto* entry = std::get_if<LogPosition>(&result)) batcher_.OnProposedAlone(call, *entry);
}

// A target that is up gets a moment to become ready. After an election, that takes a heartbeat or two.
void Router::AdmitTransfer(Call& call) {
  if (TransferDone(call.transfer())) return responder_.Answer(call, Ended(CallEnd::kDone));
  const HandoverStart start = context_.protocol.TransferLeadership(call.transfer()->to, call.number);
  if (start == HandoverStart::kBegun) {
    context_.calls.Move(call, CallState::kConfirming);
    call.may_be_logged = true;
    return;
  }
  if (call.wait_until == absl::InfiniteFuture()) {
    call.wait_until = context_.now() + context_.options().heartbeat_timeout;
    context_.calls.WatchWait(call);
  }
  const bool too_late = start == HandoverStart::kNotReady && context_.now() >= call.wait_until;
  if (start == HandoverStart::kImpossible || too_late) responder_.Answer(call, Ended(CallEnd::kNotReady));
}

// Whether the transfer has succeeded. Checked on the node that the operator asked.
bool Router::TransferDone(TransferCall* transfer) const {
  const Epoch epoch = context_.standing().leader->epoch;
  if (transfer->to != kNoNode) return epoch.node == transfer->to;
  if (transfer->from == Epoch()) transfer->from = epoch;
  return epoch > transfer->from && epoch.node != transfer->from.node;
}

void Router::OnTransferFailed(CallNumber number) {
  if (Call* call = context_.calls.Find(number); call != nullptr) responder_.Answer(*call, Ended(CallEnd::kNotReady));
  Run();
}

void Router::OnPutOff(Call& call) {
  if (call.state != CallState::kProposed) return;  // it is on its way already
  if (context_.standing().serves()) return AdmitWrite(call);
  if (!call.is_local() || call.cancelled) return context_.calls.Erase(call);  // its own node will send it again
  context_.calls.Move(call, CallState::kWaiting);
}

void Router::ReturnToWaiting() {
  std::vector<Call*> foreign;
  std::vector<Call*> unwanted;
  context_.calls.ForEach([&](Call& call) {
    const bool has_index = call.state == CallState::kConfirming && call.read() != nullptr && call.read()->index;
    if (call.in_flight() || has_index) return;
    if (!call.is_local()) return foreign.push_back(&call);
    if (call.dequeue() != nullptr && call.state == CallState::kAdmitted && call.cancelled) {
      return unwanted.push_back(&call);
    }
    context_.calls.Move(call, CallState::kWaiting);
  });
  for (Call* call : unwanted) context_.calls.Erase(*call);
  for (Call* call : foreign) RefuseAsNotLeader(*call);
}

}  // namespace fila::replica
