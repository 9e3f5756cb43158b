// Dequeues on the leader: parks them until tasks are ready, leases tasks through the log, and releases leases that
// nobody will use.
#include <algorithm>
#include <utility>

#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

std::string LeaseBytes(const storage::v1::LeaseCommand& lease) {
  storage::v1::Command command;
  *command.mutable_lease() = lease;
  return command.SerializeAsString();
}

// Whether half of a lease is gone. A worker counts from when it gets the lease, and would extend it too late.
//
// If the next leases are that old too, the disk is slow and trying again is no use. So those need only have a tenth
// left. A repeat may get the same leases again, because an earlier answer has reached the worker.
bool AreTooOld(const storage::v1::LeaseOutcome& leases, const DequeueCall& dequeue, const Protocol& protocol,
               absl::Time now) {
  if (dequeue.withheld && leases.delivery() > 0) return false;
  return std::ranges::any_of(leases.tasks(), [&](const storage::v1::LeasedTaskOutcome& task) {
    const int64_t lease_us = task.lease_duration_us();
    const int64_t whole_us = task.time_limit_us() > 0 ? std::min(lease_us, task.time_limit_us()) : lease_us;
    return protocol.AtClusterTime(task.deadline_us() - whole_us / (dequeue.withheld ? 10 : 2)) <= now;
  });
}

}  // namespace

// The caller no longer waits for tasks.
void ClientCalls::EndWait(Call& call) {
  call.wait_until = std::min(call.wait_until, now_.monotonic);
  if (call.state == Call::State::kParked) EndParking(call);  // or else it is answered when its entry is applied
}

// Rule 18: proposes no more leases than there are ready tasks, for the oldest waiting dequeue first.
void ClientCalls::AdmitDequeues() {
  if (!protocol_.standing().admits) return;
  for (std::string& queue : supply_.TakeReopened(now_.monotonic)) check_queues_.insert(std::move(queue));
  for (const std::string& queue : std::exchange(check_queues_, {})) {
    for (Call* next = calls_.OldestParked(queue); next != nullptr;
         next = calls_.OldestParked(queue, next->number + 1)) {
      if (!supply_.MayHaveReady(queue)) break;
      if (!supply_.IsHeldBack(next->dequeue()->lease)) ProposeLease(*next);
    }
  }
}

bool ClientCalls::SkipsParking(Call& call) {
  const DequeueCall& dequeue = *call.dequeue();
  const std::string& queue = dequeue.lease.queue();
  const bool is_next = supply_.HasComing(queue) && calls_.OldestParked(queue) == nullptr;
  if (is_next && supply_.MayHandOff(dequeue.lease, options_.limits.handoff_run_us)) return true;
  if (!dequeue.may_repeat) return false;
  if (requests_.MayHaveLeases(dequeue.lease)) return true;  // only the log can deliver them again
  // A worker often asks right behind its ack, which makes room in a group or under a limit. No hint shows that yet.
  if (supply_.HasBacklog(queue) && !(admitted_.empty() && in_section_.empty() && proposals_.empty())) return true;
  // Nor does one show a task whose delay or lease has just ended, and this caller does not wait for the next.
  const bool due = urgent_due_us_ != 0 && protocol_.AtClusterTime(urgent_due_us_) <= now_.monotonic;
  return due && call.wait_until <= now_.monotonic;
}

// The leases come last, so they choose among all tasks of the entry. They are ordinary commands, which every version
// applies under all rules of the queue. One that finds nothing is parked again, at the place that its number gives it.
void ClientCalls::HandOff(std::deque<CallNumber>* admitted) {
  for (const auto& [queue, tasks] : supply_.forming()) {
    for (Call* next = calls_.OldestParked(queue); next != nullptr && tasks.count > 0;
         next = calls_.OldestParked(queue, next->number + 1)) {
      if (!supply_.MayHandOff(next->dequeue()->lease, options_.limits.handoff_run_us)) break;  // none overtakes it
      if (!supply_.IsHeldBack(next->dequeue()->lease)) ProposeLease(*next, admitted);
    }
  }
}

void ClientCalls::ProposeLease(Call& call, std::deque<CallNumber>* admitted) {
  DequeueCall& dequeue = *call.dequeue();
  supply_.NoteAsked(dequeue);
  requests_.OnProposed(dequeue.lease);
  dequeue.asked_in_round = serving_round_;
  call.command = LeaseBytes(dequeue.lease);
  calls_.Move(&call, Call::State::kAdmitted);
  admitted->push_back(call.number);
}

// The call has ended or was applied, so the tasks it asked for no longer count.
void ClientCalls::NoLongerAsked(Call& call) {
  DequeueCall* dequeue = call.dequeue();
  const uint64_t asked_in_round = dequeue ? std::exchange(dequeue->asked_in_round, 0) : 0;
  if (asked_in_round == 0 || asked_in_round != serving_round_) return;
  supply_.NoLongerAsked(*dequeue);
  requests_.OnFinished(dequeue->lease);
  check_queues_.insert(dequeue->lease.queue());
}

void ClientCalls::FinishDequeue(Call& call, storage::v1::CommandResult& result, const queue::Hints& hints) {
  const std::string& queue = call.dequeue()->lease.queue();
  // Unless this node has led all along, a lease may expire before its release. A last attempt would then die unseen. It
  // is better delivered late: nobody else gets it, and its ack still counts.
  const bool spared = call.dequeue()->asked_in_round == serving_round_ && protocol_.standing().spares_leases;
  const bool may_withhold =
      spared || std::ranges::none_of(result.lease().tasks(), &storage::v1::LeasedTaskOutcome::last_attempt);
  NoLongerAsked(call);
  if (may_withhold && !call.cancelled && AreTooOld(result.lease(), *call.dequeue(), protocol_, now_.monotonic)) {
    Release(result.lease());
    // An empty answer would say that no task is ready. So the call begins again, after the release.
    if (stopping_) return Answer(call, Ended(CallEnd::kLeaderLost));
    Call again = call;
    again.dequeue()->may_repeat = true;
    again.dequeue()->withheld = true;
    calls_.Erase(call);
    calls_.Add(std::move(again));
    return;
  }
  if (result.lease().tasks_size() > 0 || result.lease().passed_over()) {
    const bool unused = call.cancelled && !result.lease().passed_over();
    if (unused && !(call.origin == kNoNode && answered_.Gave(call.id, result.lease()))) Release(result.lease());
    CallOutcome outcome;
    outcome.result = std::move(result);
    return Answer(call, std::move(outcome));
  }
  if (result.lease().put_off()) return ProposeAgain(call);
  // A repeat whose tasks were purged. That says nothing about the other tasks of the queue.
  if (result.lease().delivery() > 0) return Answer(call, NothingReady());
  const auto hint =
      std::lower_bound(hints.ready.begin(), hints.ready.end(), queue,
                       [](const queue::ReadyCount& one, const std::string& of) { return one.queue < of; });
  const bool hinted = hint != hints.ready.end() && hint->queue == queue;
  if (!hinted) supply_.NoteNoneReady(queue);
  // The state machine names the queue if it found tasks. So these were all too late, or held for their keys: try again.
  const bool only_late = !result.lease().queue().empty();
  const bool in_time = call.deadline > now_.monotonic && !call.cancelled && !stopping_;
  if (hinted && hint->ready > 0 && only_late && in_time && protocol_.standing().serves()) {
    return ProposeLease(call);
  }
  if (call.cancelled || stopping_ || call.wait_until <= now_.monotonic) return Answer(call, NothingReady());
  calls_.Move(&call, protocol_.standing().serves() ? Call::State::kParked : Call::State::kWaiting);
  check_queues_.insert(queue);  // the hint for a task may have come before the call was parked
}

// The entry had no room for its tasks, so the log has not answered it yet.
void ClientCalls::ProposeAgain(Call& call) {
  if (call.cancelled) return Answer(call, NothingReady());
  if (protocol_.standing().serves()) return ProposeLease(call);
  calls_.Move(&call, Call::State::kWaiting);
}

// Returns leases that reached nobody; their attempts do not count. If a repeat of the request was given the same
// leases, they stay with it. The replicated state decides that.
void ClientCalls::Release(const storage::v1::LeaseOutcome& leases) {
  storage::v1::Command command;
  command.mutable_release()->set_queue(leases.queue());
  command.mutable_release()->set_delivery(leases.delivery());
  for (const auto& task : leases.tasks()) {
    storage::v1::Lease& lease = *command.mutable_release()->add_leases();
    lease.set_task_id(task.task_id());
    lease.set_token(task.token());
  }
  Call call{.id = (uint64_t{1} << 63) | ++last_release_, .request = WriteCall{.own = true}, .stays = true};
  call.command = command.SerializeAsString();
  call.deadline = now_.monotonic + kReleaseFor;
  calls_.Add(std::move(call));
}

}  // namespace fila::replica
