#include "server/replica/calls/dequeue_broker.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "common/base/invariant.h"

namespace fila::replica {

void DequeueBroker::Admit(Call& call) {
  DequeueCall& dequeue = *call.dequeue();
  context_.calls.WatchWait(call);
  dequeue.commit = context_.standing().commit;
  dequeue.read_rounds = reads_.begun() + 1;
  // Most dequeues get tasks and never need their round. For the others, it is best over before their wait ends.
  reads_.BeginRoundBy(context_.now() + context_.options().heartbeat_interval);
  if (planner_.SkipsParking(call, batcher_.writes_pending())) return batcher_.AdmitLease(call);
  context_.calls.Move(call, CallState::kParked);
  planner_.Recheck(dequeue.lease.queue());
}

void DequeueBroker::EndWait(Call& call) {
  call.wait_until = std::min(call.wait_until, context_.now());
  if (call.state == CallState::kParked) OnDue(call);
}

// If the dequeues in progress may leave a task, the log tells.
//
// To answer "nothing" without the log is a read of the hints, and must be linearizable like any other: a client may
// have seen a task in an entry whose hints have not arrived here, or under a newer leader.
void DequeueBroker::OnDue(Call& call) {
  FILA_INVARIANT(call.state == CallState::kParked, "only a parked dequeue can be answered without the log");
  if (call.wait_until > context_.now()) return;
  const DequeueCall& dequeue = *call.dequeue();
  const bool in_time = call.deadline > context_.now();
  if (!planner_.supply().HasNothingLeft(dequeue.lease.queue()) && in_time) return batcher_.AdmitLease(call);
  const bool current = reads_.confirmed() >= dequeue.read_rounds && context_.standing().applied >= dequeue.commit;
  if (current) return responder_.Answer(call, NothingReady());
  if (!in_time) return responder_.Answer(call, Ended(responder_.WhyTimedOut(call)));
  if (reads_.begun() < dequeue.read_rounds) reads_.BeginRoundBy(context_.now());
  overdue_.insert(call.number);
}

void DequeueBroker::RetryOverdue() {
  for (const CallNumber number : std::exchange(overdue_, {})) {
    if (Call* call = context_.calls.FindIn(CallState::kParked, number); call != nullptr) OnDue(*call);
  }
}

void DequeueBroker::OnApplied(Call& call, storage::v1::CommandResult& result, const queue::Hints& hints) {
  const storage::v1::LeaseOutcome& leases = result.lease();
  const bool too_old = !call.cancelled && AreTooOld(leases, *call.dequeue());
  planner_.NoLongerAsked(call);
  if (too_old) return Withhold(call, leases);
  const std::optional<EmptyReason> reason = WhyEmpty(leases);
  if (!reason) {
    const bool unused = call.cancelled && !(call.is_local() && responder_.WasDelivered(call.id, leases));
    if (unused) responder_.Release(leases);
    return responder_.Answer(call, {.result = std::move(result)});
  }
  switch (*reason) {
    case EmptyReason::kPassedOver:
      return responder_.Answer(call, {.result = std::move(result)});
    case EmptyReason::kPutOff:
      return OnPutOff(call);
    case EmptyReason::kLeasesGone:  // that says nothing about the other tasks of the queue
      return responder_.Answer(call, NothingReady());
    case EmptyReason::kNoneReady:
    case EmptyReason::kUndeliverable:
      return OnNoTask(call, *reason, hints);
  }
}

// Whether half of a lease is gone. A worker counts from when it gets the lease, and would extend it too late.
//
// If the next leases are that old too, the disk is slow and trying again is no use. So those need only have a tenth
// left. A repeat may get the same leases again, because an earlier answer has reached the worker.
bool DequeueBroker::AreTooOld(const storage::v1::LeaseOutcome& leases, const DequeueCall& dequeue) const {
  // Unless this node has led all along, a lease may expire before its release. A last attempt would then die unseen. It
  // is better delivered late: nobody else gets it, and its ack still counts.
  const bool spared = planner_.AskedInThisEpoch(dequeue) && context_.standing().spares_leases;
  if (!spared && std::ranges::any_of(leases.tasks(), &storage::v1::LeasedTaskOutcome::last_attempt)) return false;
  if (dequeue.withheld && leases.delivery() > 0) return false;
  return std::ranges::any_of(leases.tasks(), [&](const storage::v1::LeasedTaskOutcome& task) {
    const int64_t lease_us = task.lease_duration_us();
    const int64_t whole_us = task.time_limit_us() > 0 ? std::min(lease_us, task.time_limit_us()) : lease_us;
    const int64_t too_old_us = task.deadline_us() - whole_us / (dequeue.withheld ? 10 : 2);
    return context_.protocol.AtClusterTime(too_old_us) <= context_.now();
  });
}

// An empty answer would say that no task is ready. So the call begins again, with a number after that of the release.
void DequeueBroker::Withhold(Call& call, const storage::v1::LeaseOutcome& leases) {
  responder_.Release(leases);
  if (context_.calls.stopping()) return responder_.Answer(call, Ended(CallEnd::kLeaderLost));
  Call again = call;
  again.dequeue()->may_repeat = true;
  again.dequeue()->withheld = true;
  context_.calls.Erase(call);
  context_.calls.Add(std::move(again));
}

// The entry had no room for its tasks, so the log has not answered it yet.
void DequeueBroker::OnPutOff(Call& call) {
  if (call.cancelled) return responder_.Answer(call, NothingReady());
  if (context_.standing().serves()) return batcher_.AdmitLease(call);
  context_.calls.Move(call, CallState::kWaiting);
}

void DequeueBroker::OnNoTask(Call& call, EmptyReason reason, const queue::Hints& hints) {
  const std::string& queue = call.dequeue()->lease.queue();
  const auto hint = std::ranges::lower_bound(hints.ready, queue, {}, &queue::ReadyCount::queue);
  const bool hinted = hint != hints.ready.end() && hint->queue == queue;
  if (!hinted) planner_.OnNoneReady(queue);
  const bool wanted = !call.cancelled && !context_.calls.stopping();
  const bool serves = context_.standing().serves();
  const bool more_behind = reason == EmptyReason::kUndeliverable && hinted && hint->ready > 0;
  if (more_behind && wanted && serves && call.deadline > context_.now()) return batcher_.AdmitLease(call);
  if (!wanted || call.wait_until <= context_.now()) return responder_.Answer(call, NothingReady());
  context_.calls.Move(call, serves ? CallState::kParked : CallState::kWaiting);
  planner_.Recheck(queue);  // the hint for a task may have come before the call was parked
}

}  // namespace fila::replica
