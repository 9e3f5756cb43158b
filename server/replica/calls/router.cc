// Takes client calls in, brings them to the leader or into its log, and answers them.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

// Whether the task state applies it for a client of this node.
bool IsCommandOfClient(const Call& call) {
  const auto* write = std::get_if<WriteCall>(&call.request);
  const bool changes_members =
      call.command_class == CommandClass::kReplaceMember || call.command_class == CommandClass::kChangeMember;
  return call.origin == kNoNode &&
         (write != nullptr ? !write->own && !changes_members : std::holds_alternative<DequeueCall>(call.request));
}

}  // namespace

ClientCalls::ClientCalls(StepContext* step, Protocol* protocol)
    : step_(*step),
      options_(step->options),
      now_(step->now),
      protocol_(*protocol),
      enqueue_limit_(options_.limits.enqueue_work),
      call_base_(options_.seed * 0x9e3779b97f4a7c15U),
      section_(options_.id, options_.OtherMembers(),
               options_.mutex_mode == MutexMode::kClassic ? RicartAgrawala::Permissions::kPerRequest
                                                          : RicartAgrawala::Permissions::kKept) {}

void ClientCalls::On(SubmitCommand& event) {
  step_.lamport.Observe(event.lamport);
  Call call{.id = event.ticket, .command_class = event.command_class, .stays = event.stays};
  call.command = std::move(event.command);
  call.deadline = event.deadline;
  Add(std::move(call));
}

void ClientCalls::On(SubmitDequeue& event) {
  step_.lamport.Observe(event.lamport);
  DequeueCall dequeue{.lease = std::move(event.lease)};
  // After a failover, the same dequeue may reach a second log. There, its request id finds the leases that it got in
  // the first. If the client set no request id, this is the first attempt, so there can't be any leases yet.
  dequeue.may_repeat = !dequeue.lease.request_id().empty();
  if (!dequeue.may_repeat) {
    dequeue.lease.set_request_id(absl::StrCat("\1", ToInt(options_.id), "-", absl::Hex(event.ticket + call_base_)));
  }
  Call call{.id = event.ticket, .request = std::move(dequeue), .command_class = CommandClass::kNewWork};
  call.wait_until = std::min(event.wait_until, event.deadline);
  call.deadline = event.deadline;
  Add(std::move(call));
}

void ClientCalls::On(SubmitRead& event) {
  step_.lamport.Observe(event.lamport);
  Call call{.id = event.ticket, .request = ReadCall(), .command_class = CommandClass::kNewWork};
  call.deadline = event.deadline;
  Add(std::move(call));
}

void ClientCalls::On(SubmitTransfer& event) {
  step_.lamport.Observe(event.lamport);
  if (event.target != kNoNode && event.target != options_.id && !protocol_.monitor().Knows(event.target)) {
    return step_.Reply(event.ticket, Ended(CallEnd::kNoSuchNode));
  }
  Call call{.id = event.ticket, .request = TransferCall{.to = event.target}};
  call.deadline = event.deadline;
  Add(std::move(call));
}

// Refuses enqueues early, so that those it takes on are finished soon. It never refuses a call that another leader may
// have in its log: the client would not know what became of it.
bool ClientCalls::TakesOn(const Call& call) const {
  if (stopping_ || !calls_.HasRoomFor(call.command_class)) return false;
  const bool enqueue = std::holds_alternative<WriteCall>(call.request) && call.command_class == CommandClass::kNewWork;
  // Large enqueues leave room for small ones, which pass them.
  uint64_t work = calls_.enqueue_work() - (call.large ? 0 : calls_.large_work());
  if (!call.large && !call.crowded && protocol_.monitor().AnyLinkFull(now_.monotonic)) work -= calls_.crowded_work();
  return !enqueue || call.in_doubt || static_cast<double>(work) < enqueue_limit_.limit();
}

void ClientCalls::Add(Call call) {
  call.large = IsLarge(call);
  call.crowded = calls_.IsCrowded(call, options_.limits.batch_bytes / 16);
  if (leaderless_since_ && protocol_.QuorumSeemsDown()) call.stays = true;  // no other node would serve its caller
  if (SendsAwayAtOnce(call)) {
    step_.Reply(call.id, Ended(*sends_away_));
  } else if (TakesOn(call)) {
    call.arrived_at = now_.monotonic;
    calls_.Add(std::move(call));
  } else if (call.origin != kNoNode) {
    Refuse(call.origin, call.id,
           stopping_ ? peer::v1::FORWARD_REFUSAL_NOT_LEADER : peer::v1::FORWARD_REFUSAL_OVERLOADED);
  } else {
    step_.Reply(call.id, Ended(stopping_ ? CallEnd::kStopping : CallEnd::kOverloaded));
  }
}

void ClientCalls::On(CancelCall& event) {
  if (Call* call = calls_.Find(kNoNode, event.ticket); call != nullptr) Cancel(*call);
}

// A call in progress stays until it ends, so that leases that nobody will use are released.
void ClientCalls::Cancel(Call& call) {
  const bool under_way = call.state == Call::State::kForwarded || call.state == Call::State::kProposed;
  const std::optional<KnownLeader> leader = protocol_.standing().leader;
  const bool elsewhere = leader && leader->epoch.node != options_.id;
  if (call.dequeue() && call.state == Call::State::kForwarded && elsewhere) {
    peer::v1::Envelope envelope;
    envelope.mutable_forward_cancel()->set_call(call.id + call_base_);
    protocol_.Send(leader->epoch.node, std::move(envelope));
  }
  if (call.dequeue() && (under_way || call.state == Call::State::kAdmitted)) {
    call.cancelled = true;
    calls_.Postpone(&call, now_.monotonic + kReleaseFor);
  } else if (call.state == Call::State::kAdmitted || call.state == Call::State::kProposed) {
    call.cancelled = true;  // it goes on, but nobody gets the answer
  } else {
    calls_.Erase(call);
  }
}

void ClientCalls::On(Stop&) {
  stopping_ = true;
  std::vector<Call*> unsent, forwarded;
  const bool led = protocol_.standing().leader.has_value();
  calls_.ForEach([&](Call& call) {
    const bool waits = call.state == Call::State::kWaiting || call.state == Call::State::kForSection;
    // A leader soon takes what ends leases. Otherwise their tasks would wait until the leases expire.
    const bool goes_on = led && call.command_class == CommandClass::kFollowUp;
    if (!call.may_be_logged && waits && call.origin == kNoNode && !goes_on) unsent.push_back(&call);
    if (call.state == Call::State::kParked) unsent.push_back(&call);
    if (call.state == Call::State::kForwarded && call.dequeue() && !call.cancelled) {
      forwarded.push_back(&call);
    }
  });
  for (Call* call : unsent) {
    if (call->state == Call::State::kParked) {
      EndWait(*call);
    } else {
      Answer(*call, Ended(CallEnd::kStopping));
    }
  }
  // The leader answers these at once, with the leases in progress if there are any.
  const std::optional<KnownLeader> leader = protocol_.standing().leader;
  for (Call* call : forwarded) {
    call->wait_until = now_.monotonic;
    if (leader && leader->epoch.node != options_.id) Forward(*call);
  }
}

void ClientCalls::Route() {
  CheckReadRound();
  FinishReads();
  Expire();
  SendCallersAway();
  ForwardUnanswered();
  RouteWaiting();
  CheckReadRound();  // a cluster of one already has its quorum
  FinishReads();
}

void ClientCalls::Propose() {
  AdmitDequeues();
  EndOverdueParking();
  AdmitHeld();
  RunSection();
  FormBatches();
}

NodeId ClientCalls::UsableLeader() const {
  const Standing standing = protocol_.standing();
  if (!standing.leader || !standing.leader->serving) return kNoNode;
  const NodeId leader = standing.leader->epoch.node;
  return (leader == options_.id ? standing.serves() : protocol_.Reachable(leader)) ? leader : kNoNode;
}

// Waiting calls go into this node's log if it leads, or to the leader. They keep waiting if there is none, or if it is
// handing over.
void ClientCalls::RouteWaiting() {
  const Standing standing = protocol_.standing();
  const NodeId leader = UsableLeader();
  NoteWaiting(leader);
  if (leader == kNoNode || (standing.serves() && !standing.admits)) return;
  const auto is_held = [&](CallNumber number) { return standing.old_rules && IsCommandOfClient(*calls_.Find(number)); };
  // An empty release changes no task. If its batch names today's rules, they are kept, and the wait is over.
  if (standing.old_rules && now_.monotonic >= probed_at_ + options_.heartbeat_timeout &&
      std::ranges::any_of(calls_.waiting(), is_held)) {
    probed_at_ = now_.monotonic;
    Release({});
  }
  for (const CallNumber number : std::vector<CallNumber>(calls_.waiting().begin(), calls_.waiting().end())) {
    Call& call = *calls_.Find(number);
    if (standing.serves()) {
      Admit(call);
    } else if (!is_held(number)) {
      BringToLeader(call);
    }
  }
}

void ClientCalls::BringToLeader(Call& call) {
  if (call.origin != kNoNode) {
    Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_NOT_LEADER);
    return calls_.Erase(call);
  }
  if (call.write()) call.write()->in_section = false;  // its last turn in the section is over
  auto* transfer = std::get_if<TransferCall>(&call.request);
  if (transfer && TransferDone(transfer)) return Answer(call, Ended(CallEnd::kDone));
  if (!NeedsSection(call)) return Forward(call);
  calls_.Move(&call, Call::State::kForSection);
  for_section_.push_back(call.number);
}

// Rule 19: calls wait if there is no leader. Traced once for all that wait together.
void ClientCalls::NoteWaiting(NodeId leader) {
  const size_t calls = calls_.waiting().size();
  if (calls == 0) {
    waiting_traced_ = false;
  } else if (leader != kNoNode && std::exchange(waiting_traced_, false)) {
    Trace(absl::StrCat("mailbox_deliver calls=", calls, " leader=", ToInt(leader)));
  } else if (leader == kNoNode && !std::exchange(waiting_traced_, true)) {
    Trace(absl::StrCat("mailbox_push calls=", calls));
  }
}

void ClientCalls::Admit(Call& call) {
  std::visit([&](auto& request) { Admit(call, request); }, call.request);
}

void ClientCalls::Admit(Call& call, const WriteCall& write) {
  if (call.command_class == CommandClass::kReplaceMember)
    return AdmitConfig(call, protocol_.ReplaceMember(call.command));
  if (call.command_class == CommandClass::kChangeMember) return AdmitConfig(call, protocol_.ChangeMember(call.command));
  const Room room =
      call.command_class == CommandClass::kNewWork && !call.may_be_logged ? protocol_.RoomForTasks() : Room::kHere;
  // This node hands over as soon as a node with room is ready to lead.
  if (room == Room::kElsewhere && now_.monotonic < call.arrived_at + options_.heartbeat_timeout) return;
  if (room != Room::kHere) return Answer(call, Ended(CallEnd::kDiskLow));
  calls_.Move(&call, Call::State::kAdmitted);
  (write.in_section && call.origin != kNoNode ? in_section_ : admitted_).push_back(call.number);
}

void ClientCalls::AdmitConfig(Call& call, std::variant<NotYet, CallOutcome, LogPosition> result) {
  if (auto* outcome = std::get_if<CallOutcome>(&result)) return Answer(call, std::move(*outcome));
  const auto* entry = std::get_if<LogPosition>(&result);
  if (entry == nullptr) return;
  calls_.Move(&call, Call::State::kProposed);
  call.may_be_logged = true;
  Await(*entry, {call.number});
}

void ClientCalls::Admit(Call& call, DequeueCall& dequeue) {
  calls_.WatchWait(call);
  dequeue.commit = protocol_.standing().commit;
  dequeue.read_rounds = ReadRoundsBegun() + 1;
  // Most dequeues get tasks and never need their round. For the others, it is best over before their wait ends.
  read_round_at_ = std::min(read_round_at_, now_.monotonic + options_.heartbeat_interval);
  if (SkipsParking(call)) return ProposeLease(call);
  calls_.Move(&call, Call::State::kParked);
  check_queues_.insert(dequeue.lease.queue());
}

void ClientCalls::Admit(Call& call, ReadCall& read) {
  calls_.Move(&call, Call::State::kConfirming);
  read.index.reset();
  confirming_.erase(call.number);
  reads_waiting_.push_back(call.number);
  StartReadRound();
}

// A target that is up gets a moment to become ready. After an election, that takes a heartbeat or two.
void ClientCalls::Admit(Call& call, TransferCall& wanted) {
  if (TransferDone(&wanted)) return Answer(call, Ended(CallEnd::kDone));
  const HandoverStart start = protocol_.TransferLeadership(wanted.to, call.number);
  if (start == HandoverStart::kBegun) {
    calls_.Move(&call, Call::State::kConfirming);
    call.may_be_logged = true;
    return;
  }
  if (call.wait_until == absl::InfiniteFuture()) {
    call.wait_until = now_.monotonic + options_.heartbeat_timeout;
    calls_.WatchWait(call);
  }
  const bool too_late = start == HandoverStart::kNotReady && now_.monotonic >= call.wait_until;
  if (start == HandoverStart::kImpossible || too_late) Answer(call, Ended(CallEnd::kNotReady));
}

// Whether the transfer has succeeded. Checked on the node that the operator asked.
bool ClientCalls::TransferDone(TransferCall* transfer) const {
  const Epoch epoch = protocol_.standing().leader->epoch;
  if (transfer->to != kNoNode) return epoch.node == transfer->to;
  if (transfer->from == Epoch()) transfer->from = epoch;
  return epoch > transfer->from && epoch.node != transfer->from.node;
}

void ClientCalls::OnTransferFailed(CallNumber number) {
  if (Call* call = calls_.Find(number); call != nullptr) Answer(*call, Ended(CallEnd::kNotReady));
  RouteWaiting();
}

void ClientCalls::Expire() {
  for (const CallNumber number : calls_.TakeDue(now_.monotonic)) {
    Call* call = calls_.Find(number);
    if (call == nullptr) continue;
    if (call->state == Call::State::kParked) {
      EndParking(*call);
      continue;
    }
    if (call->deadline <= now_.monotonic) GiveUp(*call, WhyNotDone(*call));
  }
}

void ClientCalls::GiveUp(Call& call, CallEnd end) {
  const bool under_way = call.state == Call::State::kProposed || call.state == Call::State::kForwarded;
  // If it still gets leases, they must be released. So it stays for a while, but is answered now.
  if (call.dequeue() && under_way && !call.cancelled) return AnswerAndReleaseTheRest(call, Ended(end));
  Answer(call, Ended(end));
}

// If the dequeues in progress may leave a task, the log tells.
//
// To answer "nothing" without the log is a read of supply_, and must be linearizable like any other: a client may have
// seen a task in an entry whose hints have not arrived here, or under a newer leader.
void ClientCalls::EndParking(Call& call) {
  if (call.wait_until > now_.monotonic) return;
  const DequeueCall& dequeue = *call.dequeue();
  const bool in_time = call.deadline > now_.monotonic;
  if (!supply_.HasNothingLeft(dequeue.lease.queue()) && in_time) return ProposeLease(call);
  const bool current = read_rounds_ >= dequeue.read_rounds && protocol_.standing().applied >= dequeue.commit;
  if (current) return Answer(call, NothingReady());
  if (!in_time) return Answer(call, Ended(WhyNotDone(call)));
  if (ReadRoundsBegun() < dequeue.read_rounds) read_round_at_ = now_.monotonic;
  overdue_.insert(call.number);
}

void ClientCalls::EndOverdueParking() {
  for (const CallNumber number : std::exchange(overdue_, {})) {
    Call* call = calls_.Find(number);
    if (call != nullptr && call->state == Call::State::kParked) EndParking(*call);
  }
}

// Why a call timed out. Load can only be the reason if the leader commits anything at all: one that was just cut off
// commits nothing, and does not know yet that it has lost its quorum.
CallEnd ClientCalls::WhyNotDone(const Call& call) const {
  if (call.may_be_logged) return CallEnd::kUnknown;
  const Standing standing = protocol_.standing();
  if (!standing.leader || !standing.leader->serving) return CallEnd::kNoLeader;
  if (standing.old_rules && IsCommandOfClient(call)) return CallEnd::kOldRules;
  const bool commits = standing.committed_at >= call.arrived_at &&
                       now_.monotonic < standing.committed_at + 2 * options_.heartbeat_interval;
  return standing.leads && !commits ? CallEnd::kNoLeader : CallEnd::kOverloaded;
}

// The call's entry is in progress. Leases that it still gets are released.
void ClientCalls::AnswerAndReleaseTheRest(Call& call, CallOutcome outcome) {
  if (call.origin == kNoNode && !call.cancelled) {
    answered_.Remember(call.id, outcome.result.lease());
    step_.Reply(call.id, std::move(outcome));
  } else {
    step_.lamport.Tick();
  }
  call.cancelled = true;
  calls_.Postpone(&call, now_.monotonic + kReleaseFor);
}

void ClientCalls::NoteEnqueue(const Call& call, CallEnd end) {
  // Large ones are held on purpose, and the ports let only a few in.
  const bool late = !call.large && now_.monotonic - call.arrived_at > kEnqueueTimeMax;
  if (end == CallEnd::kOverloaded || end == CallEnd::kUnknown || late) {
    enqueue_limit_.OnOverload(now_.monotonic);
  } else if (end == CallEnd::kDone) {
    enqueue_limit_.OnFinished(static_cast<double>(call.work), static_cast<double>(calls_.enqueue_work()));
  }
}

void ClientCalls::Answer(Call& call, CallOutcome outcome) {
  NoLongerAsked(call);
  if (call.work > 0) NoteEnqueue(call, outcome.end);
  if (call.origin == kNoNode) {
    if (!call.cancelled) answered_.Remember(call.id, outcome.result.lease());
    if (!call.cancelled && !(call.write() && call.write()->own)) {
      step_.Reply(call.id, std::move(outcome));
    } else {
      step_.lamport.Tick();
    }
  } else if (outcome.end == CallEnd::kDone && (!call.cancelled || call.withdrawn)) {
    AnswerForwarder(call, std::move(outcome));
  } else if (outcome.end == CallEnd::kDiskLow) {
    Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_DISK_LOW);
  } else if (outcome.end == CallEnd::kNotReady) {
    Refuse(call.origin, call.id, peer::v1::FORWARD_REFUSAL_NOT_READY);
  }
  // In the other cases, the call ends at its own node's deadline.
  calls_.Erase(call);
}

void ClientCalls::ReturnToWaiting() {
  serving_round_ = 0;
  admitted_.clear();
  in_section_.clear();
  held_leases_.clear();
  held_heavy_.clear();
  held_queues_.clear();
  check_queues_.clear();
  supply_ = {};
  reads_waiting_.clear();
  read_round_.reset();
  std::vector<Call*> foreign;
  std::vector<Call*> unwanted;
  calls_.ForEach([&](Call& call) {
    const bool under_way = call.state == Call::State::kForwarded || call.state == Call::State::kProposed ||
                           (call.state == Call::State::kConfirming && call.read() && call.read()->index);
    if (under_way) return;
    if (call.origin != kNoNode) return foreign.push_back(&call);
    if (call.dequeue() && call.state == Call::State::kAdmitted && call.cancelled) return unwanted.push_back(&call);
    calls_.Move(&call, Call::State::kWaiting);
  });
  for (Call* call : unwanted) calls_.Erase(*call);
  for (Call* call : foreign) {
    Refuse(call->origin, call->id, peer::v1::FORWARD_REFUSAL_NOT_LEADER);
    calls_.Erase(*call);
  }
}

absl::Time ClientCalls::NextWake() const {
  absl::Time wake = calls_.next_due();
  const auto sooner = [&wake, this](absl::Time at) {
    if (at > now_.monotonic) wake = std::min(wake, at);
  };
  sooner(supply_.next_reopening());
  sooner(gathering_.until());
  if (section_.held()) sooner(held_until_);
  if (section_.phase() == RicartAgrawala::Phase::kWanted) {
    sooner(ask_at_);
    for (const NodeId id : section_.Missing()) sooner(protocol_.monitor().SuspectedFrom(id));
  }
  return wake;
}

void ClientCalls::Describe(View* view) const {
  view->calls_waiting = calls_.waiting().size();
  view->sends_away = sends_away_;
  view->held_by_old_rules = probed_at_ != absl::InfinitePast() && protocol_.standing().old_rules;
  view->in_section = section_.held();
  view->section_wanted = section_.phase() == RicartAgrawala::Phase::kWanted;
  view->section_epoch = section_epoch_;
  view->section_without = section_.entered_without();
}

}  // namespace fila::replica
