// Dequeues on the leader: parks them until tasks are ready, leases tasks through the log, and releases leases that
// nobody will use.
#include <algorithm>
#include <utility>

#include "server/replica/calls/client_calls.h"

namespace fila::replica {
namespace {

constexpr size_t kReadyKnownMax = 100'000;

std::string LeaseBytes(const storage::v1::LeaseCommand& lease) {
  storage::v1::Command command;
  *command.mutable_lease() = lease;
  return command.SerializeAsString();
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
  for (; !more_at_.empty() && more_at_.begin()->first <= now_.monotonic; more_at_.erase(more_at_.begin())) {
    const std::string& queue = more_at_.begin()->second;
    ready_.erase(queue);
    check_queues_.insert(queue);
  }
  for (const std::string& queue : std::exchange(check_queues_, {})) {
    for (Call* next = calls_.OldestParked(queue); next != nullptr;
         next = calls_.OldestParked(queue, next->number + 1)) {
      if (!MayHaveReady(queue)) break;
      if (!IsHeldBack(next->dequeue()->lease)) ProposeLease(*next);
    }
  }
}

void ClientCalls::ProposeLease(Call& call) {
  DequeueCall& dequeue = *call.dequeue();
  Asked& asked = asked_[dequeue.lease.queue()];
  asked.tasks += dequeue.lease.max_tasks();
  asked.calls += dequeue.may_repeat ? 0 : 1;
  dequeue.asked_in_round = serving_round_;
  dequeue.tried = true;
  call.command = LeaseBytes(dequeue.lease);
  calls_.Move(&call, Call::State::kAdmitted);
  admitted_.push_back(call.number);
}

// If the number of ready tasks is unknown, one lease at a time finds it out.
bool ClientCalls::MayHaveReady(const std::string& queue) const {
  const auto ready = ready_.find(queue);
  const auto asked_for = asked_.find(queue);
  const uint64_t asked = asked_for == asked_.end() ? 0 : asked_for->second.tasks;
  return ready == ready_.end() ? asked == 0 : ready->second.tasks > asked;
}

// Whether the ready tasks are only for other workers, because of suspects.
bool ClientCalls::IsHeldBack(const storage::v1::LeaseCommand& lease) const {
  const auto ready = ready_.find(lease.queue());
  if (ready == ready_.end()) return false;
  const auto limit = ready->second.limited.find(lease.worker_id());
  if (limit == ready->second.limited.end()) return false;
  const auto asked = asked_.find(lease.queue());
  return limit->second == queue::Allowed::kNothing ||
         ready->second.others <= (asked == asked_.end() ? 0 : asked->second.tasks);
}

void ClientCalls::NoteReady(const queue::ReadyCount& hint, absl::Time more_at) {
  const std::string& queue = hint.queue;
  if (ready_.size() >= kReadyKnownMax) ready_.clear();  // unknown again until a lease is tried
  Deliverable& known = ready_[queue];
  if (known.more_at != more_at) {
    more_at_.erase({known.more_at, queue});
    if (more_at != absl::InfiniteFuture()) more_at_.emplace(more_at, queue);
  }
  known = {.tasks = hint.ready,
           .more_at = more_at,
           .others = hint.others,
           .limited = hint.limited,
           .task_bytes = hint.task_bytes};
  if (calls_.OldestParked(queue) != nullptr) check_queues_.insert(queue);
}

// The call has ended or was applied, so the tasks it asked for no longer count in asked_.
void ClientCalls::NoLongerAsked(Call& call) {
  DequeueCall* dequeue = call.dequeue();
  const uint64_t asked_in_round = dequeue ? std::exchange(dequeue->asked_in_round, 0) : 0;
  if (asked_in_round == 0 || asked_in_round != serving_round_) return;
  const auto asked = asked_.find(dequeue->lease.queue());
  if (asked == asked_.end()) return;
  asked->second.tasks -= std::min<uint64_t>(asked->second.tasks, dequeue->lease.max_tasks());
  asked->second.calls -= std::min<uint64_t>(asked->second.calls, dequeue->may_repeat ? 0 : 1);
  if (asked->second.tasks == 0) asked_.erase(asked);
  check_queues_.insert(dequeue->lease.queue());
}

void ClientCalls::FinishDequeue(Call& call, storage::v1::CommandResult& result, const queue::Hints& hints) {
  const std::string& queue = call.dequeue()->lease.queue();
  NoLongerAsked(call);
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
  if (!hinted) NoteReady({.queue = queue});
  // The state machine names the queue if it found tasks. So these were all too late: try again.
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
  call.dequeue()->tried = false;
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
