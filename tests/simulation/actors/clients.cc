#include "tests/simulation/actors/clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/support/short_text.h"

namespace fila::sim {
namespace {

// How late an answer may be after the call's deadline.
constexpr Micros kAnswerSlack = 30 * kMillisecond;
// One in so many nacks rejects its tasks.
constexpr Ticket kNacksPerReject = 8;
// One in so many extensions reports no progress.
constexpr Ticket kExtensionsPerSilence = 3;
// One in so many extensions forbids a retry.
constexpr Ticket kExtensionsPerNoRetry = 4;
// One in so many updates of leases has a checkpoint.
constexpr Ticket kUpdatesPerCheckpoint = 5;
// One in so many single tasks counts as a run of a schedule.
constexpr Ticket kEnqueuesPerRun = 4;

std::string SerializedEnqueue(const Call& call, const Wish& wish, Micros dedup_window) {
  storage::v1::Command command;
  storage::v1::EnqueueCommand* enqueue = command.mutable_enqueue();
  enqueue->set_queue(call.queue);
  enqueue->set_atomic(wish.atomic);
  enqueue->set_temporary(wish.temporary);
  enqueue->set_dedup_window_us(dedup_window);
  enqueue->set_max_attempts(wish.max_attempts);
  enqueue->set_call(static_cast<uint32_t>(call.marker));
  if (call.tasks.size() == 1 && call.marker % kEnqueuesPerRun == 0) enqueue->set_run_of("s1");
  for (const TaskRef& task : call.tasks) {
    storage::v1::TaskToAdd* added = enqueue->add_tasks();
    added->set_task_id(task.task_id);
    added->set_payload(task.payload);
    added->set_delay_us(wish.delay);
    added->set_priority(wish.priority);
    added->set_ttl_us(wish.ttl);
    added->set_time_limit_us(wish.time_limit);
    added->set_group(wish.group);
    added->set_request(wish.request);
    if (task.replace_key.empty()) {
      added->set_set(wish.set);
    } else {
      added->set_replace_key(task.replace_key);
      added->set_max_delay_us(wish.max_delay);
    }
  }
  Mark(call.marker, enqueue);
  return command.SerializeAsString();
}

template <typename List>
void FillUpdate(const Call& call, const Wish& wish, List* list) {
  list->set_queue(call.queue);
  for (const TaskRef& task : call.tasks) {
    storage::v1::Lease* lease = list->add_leases();
    lease->set_task_id(task.task_id);
    lease->set_token(task.token);
    lease->set_worker_id(call.worker_id);
    if (call.marker % kUpdatesPerCheckpoint == 0) lease->set_checkpoint(absl::StrCat(call.marker));
    if (!wish.checkpoint.empty()) lease->set_checkpoint(wish.checkpoint);
  }
  Mark(call.marker, list);
}

std::string SerializedUpdate(const Call& call, const Wish& wish) {
  storage::v1::Command command;
  switch (call.kind) {
    case CallKind::kOperate:
      command = wish.command;
      if (command.has_configure_queue())
        command.mutable_configure_queue()->set_call(static_cast<uint32_t>(call.marker));
      if (command.has_complete() || command.has_enqueue_several()) {
        auto* parts = command.has_complete() ? command.mutable_complete()->mutable_follow_ups()
                                             : command.mutable_enqueue_several()->mutable_parts();
        for (storage::v1::EnqueueCommand& next : *parts) {
          next.set_call(static_cast<uint32_t>(call.marker));
          Mark(call.marker, &next);
        }
      }
      Mark(call.marker, BodyOf(&command));
      break;
    case CallKind::kAck:
      FillUpdate(call, wish, command.mutable_ack());
      break;
    case CallKind::kNack:
      if (call.not_begun) {
        FillUpdate(call, wish, command.mutable_release());
        command.mutable_release()->set_by_holder(true);
        command.mutable_release()->set_begun(wish.begun);
        break;
      }
      FillUpdate(call, wish, command.mutable_nack());
      command.mutable_nack()->set_delay_us(wish.delay);
      command.mutable_nack()->set_reject(call.marker % kNacksPerReject == 0);
      command.mutable_nack()->set_stack_trace(std::string(call.marker % 8, '.'));
      if (call.marker % 3 == 0) command.mutable_nack()->mutable_leases(0)->set_stack_trace("its own");
      command.mutable_nack()->set_backoff(!wish.snooze && call.marker % 5 == 1);
      command.mutable_nack()->set_snooze(wish.snooze);
      command.mutable_nack()->set_whole_group(wish.whole_group);
      break;
    case CallKind::kRedrive:
      command = wish.command;
      command.mutable_redrive()->set_queue(call.queue);
      command.mutable_redrive()->set_max_tasks(wish.max_tasks);
      for (const TaskRef& task : call.tasks) command.mutable_redrive()->add_task_ids(task.task_id);
      if (!call.tasks.empty()) command.mutable_redrive()->set_interval_us(wish.delay);
      command.mutable_redrive()->set_request_id(call.request_id.empty() ? absl::StrCat("#", call.marker)
                                                                        : call.request_id);
      Mark(call.marker, command.mutable_redrive());
      break;
    default:
      FillUpdate(call, wish, command.mutable_extend());
      if (call.marker % kExtensionsPerSilence != 0) {
        command.mutable_extend()->mutable_leases(0)->mutable_progress()->set_done(call.marker);
      }
      command.mutable_extend()->set_lease_duration_us(wish.lease);
      command.mutable_extend()->set_no_retry(call.marker % kExtensionsPerNoRetry == 0);
      command.mutable_extend()->set_call(static_cast<uint32_t>(call.marker));
  }
  return command.SerializeAsString();
}

Ending EndingOf(CallEnd end) {
  switch (end) {
    case CallEnd::kDone:
      return Ending::kDone;
    case CallEnd::kRestoring:
    case CallEnd::kUnknown:
    case CallEnd::kLeaderLost:
      return Ending::kUnknown;
    default:
      return Ending::kNothingDone;
  }
}

}  // namespace

Ticket Clients::Make(int client, const Wish& wish) {
  Node& node = world_->node(wish.node);
  if (!node.running() || node.stray()) return 0;
  Call call;
  call.marker = calls_.size() + 1;
  call.client = client;
  call.node = wish.node;
  call.kind = wish.kind;
  call.queue = wish.queue;
  call.tasks = wish.tasks;
  call.worker_id = wish.worker_id;
  call.request_id = wish.request_id;
  call.to_queue = wish.command.redrive().to().queue();
  call.removes = wish.removes;
  call.not_begun = wish.not_begun;
  call.snooze = wish.snooze;
  call.request = wish.request;
  call.invoked = world_->now();
  calls_.push_back(call);
  known_before_.push_back(known_);
  lives_.push_back(node.life());
  targets_.push_back(wish.transfer_to);
  live_calls_.push_back(call.marker);
  ++open_;
  world_->Note(wish.node, [&] { return absl::StrCat("client ", client, " calls ", Describe(call)); });
  Submit(call, wish);
  return call.marker;
}

void Clients::Submit(const Call& call, const Wish& wish) {
  Node& node = world_->node(call.node);
  const absl::Time deadline = node.Monotonic() + absl::Microseconds(wish.deadline);
  ExpectAnswerBy(call.marker, deadline);
  switch (call.kind) {
    case CallKind::kEnqueue:
      node.Deliver(replica::SubmitCommand{call.marker, CommandClass::kNewWork,
                                          SerializedEnqueue(call, wish, world_->profile().clients.dedup_window),
                                          deadline, 0});
      break;
    case CallKind::kDequeue: {
      replica::SubmitDequeue dequeue{.ticket = call.marker,
                                     .lease = {},
                                     .wait_until = node.Monotonic() + absl::Microseconds(wish.wait),
                                     .deadline = deadline,
                                     .lamport = 0};
      dequeue.lease.set_queue(call.queue);
      dequeue.lease.set_max_tasks(wish.max_tasks);
      if (call.marker % 4 == 0) dequeue.lease.set_prefetch(wish.max_tasks - static_cast<uint32_t>(call.marker / 4 % 2));
      dequeue.lease.set_lease_duration_us(wish.lease);
      dequeue.lease.set_worker_id(call.worker_id);
      dequeue.lease.set_request_id(call.request_id);
      Mark(call.marker, &dequeue.lease);
      if (node.view().leader == node.id())
        visible_before_[call.marker] = {node.view().accepted, world_->oracle().last_index()};
      leased_before_[call.marker] = world_->oracle().LeasesOf(call);
      node.Deliver(std::move(dequeue));
      break;
    }
    case CallKind::kRead:
      node.Deliver(replica::SubmitRead{call.marker, deadline, wish.lamport});
      break;
    case CallKind::kTransfer:
      node.Deliver(replica::SubmitTransfer{call.marker, wish.transfer_to, deadline, 0});
      break;
    case CallKind::kLeave:
      node.Deliver(replica::Leave{call.marker, deadline});
      break;
    default:
      node.Deliver(
          replica::SubmitCommand{call.marker, CommandClass::kFollowUp, SerializedUpdate(call, wish), deadline, 0});
  }
}

void Clients::ExpectAnswerBy(Ticket ticket, absl::Time deadline) {
  const Node& node = world_->node(calls_[ticket - 1].node);
  world_->scheduler().At(node.AtMonotonic(deadline) + kAnswerSlack, [this, ticket, deadline] {
    const Call& call = calls_[ticket - 1];
    if (call.ending != Ending::kOpen) return;
    const Node& at = world_->node(call.node);
    // Clients give up on a paused process. Its own kLeave call waits until it resumes.
    if (at.paused() && call.kind != CallKind::kLeave) return Cancel(ticket);
    if (at.paused() || at.Monotonic() < at.resumed_at() + absl::Microseconds(kAnswerSlack)) {
      ExpectAnswerBy(ticket, at.Monotonic() + absl::Microseconds(kAnswerSlack));
      return;
    }
    throw Violation("a call is answered by its deadline", Describe(call));
  });
}

void Clients::Cancel(Ticket ticket) {
  Call& call = calls_[ticket - 1];
  if (call.ending != Ending::kOpen) return;
  world_->Note(call.node, [&] { return absl::StrCat("the client of ", Describe(call), " disconnects"); });
  End(&call, Ending::kUnknown);
  world_->node(call.node).Deliver(replica::CancelCall{ticket});
}

void Clients::End(Call* call, Ending ending) {
  call->ending = ending;
  call->returned = world_->now();
  --open_;
  std::erase(live_calls_, call->marker);
  if (listener_ != nullptr) listener_->OnEnded(*call);
}

void Clients::OnReply(const Node& node, const replica::Reply& reply) {
  if (reply.ticket == 0 || reply.ticket > calls_.size()) {
    throw Violation("a call is answered once", absl::StrCat("ticket ", reply.ticket, " belongs to no call"));
  }
  Call& call = calls_[reply.ticket - 1];
  world_->Note(node.id(), [&] {
    return absl::StrCat("  = #", reply.ticket, " end ", static_cast<int>(reply.outcome.end), " ",
                        ShortText(reply.outcome.result));
  });
  if (call.node != node.id() || lives_[reply.ticket - 1] != node.life()) {
    throw Violation("a call is answered once", absl::StrCat(Describe(call), " is answered by another process"));
  }
  if (call.ending != Ending::kOpen) {
    // The process has just resumed, and has not processed the cancellation yet.
    if (call.ending == Ending::kUnknown && node.Monotonic() == node.resumed_at()) return;
    throw Violation("a call is answered once", absl::StrCat(Describe(call), " is answered again"));
  }
  const Ending ending = EndingOf(reply.outcome.end);
  if (ending != Ending::kDone && !failures_expected_ && call.client != kOperator) {
    throw Violation("15 a handover fails no call", absl::StrCat(Describe(call), " failed"));
  }
  if (ending == Ending::kDone) {
    call.result = reply.outcome.result;
    if (call.kind == CallKind::kRead) {
      CheckRead(node, call, reply.outcome);
    } else if (call.kind == CallKind::kTransfer || call.kind == CallKind::kLeave) {
      CheckTransfer(node, call);
    } else {
      known_ = std::max(known_, world_->oracle().CheckAnswer(call));
      if (!failures_expected_) world_->oracle().CheckNotPutOff(call);
      if (call.result.lease().tasks().empty()) CheckNothingReady(node, call);
      if (call.kind == CallKind::kDequeue) CheckNoLeaseMissed(call);
    }
  }
  End(&call, ending);
}

void Clients::CheckTransfer(const Node& node, const Call& call) const {
  const NodeId leader = node.view().leader;
  const NodeId target = targets_[call.marker - 1];
  const bool holds = call.kind == CallKind::kLeave ? leader != node.id() : target == kNoNode || leader == target;
  if (!holds) {
    throw Violation("15 a transfer is done when the target leads",
                    absl::StrCat(Describe(call), " is done, but node ", ToInt(leader), " leads"));
  }
}

void Clients::CheckRead(const Node& node, const Call& call, const CallOutcome& outcome) {
  const LogIndex before = known_before_[call.marker - 1];
  if (outcome.read_index < before) {
    throw Violation("a linearizable read reflects what was acknowledged before it",
                    absl::StrCat(Describe(call), " got index ", outcome.read_index, ", but entry ", before,
                                 " was acknowledged before it began"));
  }
  if (node.applied().index < outcome.read_index) {
    throw Violation("a linearizable read waits until its node has applied",
                    absl::StrCat(Describe(call), " got index ", outcome.read_index, " at a node that has only applied ",
                                 node.applied().index));
  }
  known_ = std::max(known_, outcome.read_index);
}

// Only for answers that a leader gives to its own client. A follower's answer may be from any leader.
void Clients::CheckNothingReady(const Node& node, const Call& call) const {
  const auto before = visible_before_.find(call.marker);
  if (before == visible_before_.end()) return;
  const auto [epoch, visible] = before->second;
  if (node.view().accepted != epoch || node.view().leader != node.id() || node.view().applied >= visible) return;
  throw Violation("18 an empty dequeue reflects what was visible before it",
                  absl::StrCat(Describe(call), " got nothing at index ", node.view().applied, ", but entry ", visible,
                               " was applied before it began"));
}

void Clients::CheckNoLeaseMissed(const Call& call) const {
  std::set<uint64_t> missed = leased_before_.at(call.marker);
  for (const auto& task : call.result.lease().tasks()) missed.erase(task.token());
  for (const uint64_t token : missed) {
    if (!world_->oracle().LeasesOf(call).contains(token)) continue;
    throw Violation("10 a repeated dequeue gets its live leases", absl::StrCat(Describe(call), " lacks token ", token));
  }
}

void Clients::OnProcessDown(NodeId node) {
  const std::vector<Ticket> live = live_calls_;
  for (const Ticket ticket : live) {
    Call& call = calls_[ticket - 1];
    if (call.node == node && call.ending == Ending::kOpen) End(&call, Ending::kUnknown);
  }
}

void Clients::CheckNothingDone() const {
  for (const Call& call : calls_) {
    if (call.ending == Ending::kNothingDone) world_->oracle().CheckNothingDone(call);
  }
}

}  // namespace fila::sim
