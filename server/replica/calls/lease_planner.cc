#include "server/replica/calls/lease_planner.h"

#include <utility>

#include "common/base/invariant.h"

namespace fila::replica {

void LeasePlanner::OnServing(Epoch epoch) {
  serving_round_ = epoch.round;
  supply_ = {};
  requests_.OnServing(context_.standing().commit);
}

void LeasePlanner::Reset() {
  serving_round_ = 0;
  to_check_.clear();
  supply_ = {};
}

void LeasePlanner::OnApplied(const Applied& event) {
  requests_.OnApplied(event.state.index, event.hints);
  supply_.OnApplied(event.state.index);
  urgent_due_us_ = event.hints.urgent_due_us;
  if (!context_.standing().serves()) return;
  for (const queue::ReadyCount& hint : event.hints.ready) {
    const bool rate_limited = hint.next_us != 0;
    supply_.NoteReady(hint, rate_limited ? context_.protocol.AtClusterTime(hint.next_us) : absl::InfiniteFuture());
    if (context_.calls.OldestParked(hint.queue) != nullptr) Recheck(hint.queue);
  }
}

void LeasePlanner::OnStateReplaced() {
  supply_.ForgetReady();
  requests_.OnStateReplaced();
}

bool LeasePlanner::SkipsParking(const Call& call, bool writes_pending) const {
  const DequeueCall& dequeue = *call.dequeue();
  const std::string& queue = dequeue.lease.queue();
  const bool is_next = supply_.HasComing(queue) && context_.calls.OldestParked(queue) == nullptr;
  if (is_next && MayHandOff(call)) return true;
  if (!dequeue.may_repeat) return false;
  if (requests_.MayHaveLeases(dequeue.lease)) return true;  // only the log can deliver them again
  // A worker often asks right behind its ack, which makes room in a group or under a limit. No hint shows that yet.
  if (writes_pending && supply_.HasBacklog(queue)) return true;
  // Nor does one show a task whose delay or lease has just ended, and this caller does not wait for the next.
  const bool due = urgent_due_us_ != 0 && context_.protocol.AtClusterTime(urgent_due_us_) <= context_.now();
  return due && call.wait_until <= context_.now();
}

void LeasePlanner::Ask(Call& call, AdmittedCalls* admitted) {
  FILA_INVARIANT(call.dequeue() != nullptr, "only a dequeue asks for tasks");
  DequeueCall& dequeue = *call.dequeue();
  supply_.NoteAsked(dequeue);
  requests_.OnProposed(dequeue.lease);
  dequeue.asked_in_round = serving_round_;
  storage::v1::Command command;
  *command.mutable_lease() = dequeue.lease;
  call.command = command.SerializeAsString();
  context_.calls.Move(call, CallState::kAdmitted);
  admitted->push_back(call.number);
}

void LeasePlanner::AskForReadyTasks(AdmittedCalls* admitted) {
  CallTable& calls = context_.calls;
  for (std::string& queue : supply_.TakeReopened(context_.now())) to_check_.insert(std::move(queue));
  for (const std::string& queue : std::exchange(to_check_, {})) {
    for (Call* next = calls.OldestParked(queue); next != nullptr; next = calls.OldestParked(queue, next->number + 1)) {
      if (!supply_.MayHaveReady(queue)) break;
      if (!supply_.IsHeldBack(next->dequeue()->lease)) Ask(*next, admitted);
    }
  }
}

// The leases come last, so they choose among all tasks of the entry. They are ordinary commands, which every version
// applies under all rules of the queue. One that finds nothing is parked again, at the place that its number gives it.
void LeasePlanner::HandOff(AdmittedCalls* admitted) {
  CallTable& calls = context_.calls;
  for (const auto& [queue, tasks] : supply_.forming()) {
    for (Call* next = calls.OldestParked(queue); next != nullptr && tasks.count > 0;
         next = calls.OldestParked(queue, next->number + 1)) {
      if (!MayHandOff(*next)) break;  // none overtakes it
      if (!supply_.IsHeldBack(next->dequeue()->lease)) Ask(*next, admitted);
    }
  }
}

void LeasePlanner::NoLongerAsked(Call& call) {
  DequeueCall* dequeue = call.dequeue();
  const uint64_t asked_in_round = dequeue != nullptr ? std::exchange(dequeue->asked_in_round, 0) : 0;
  if (asked_in_round == 0 || asked_in_round != serving_round_) return;
  supply_.NoLongerAsked(*dequeue);
  requests_.OnFinished(dequeue->lease);
  Recheck(dequeue->lease.queue());
}

}  // namespace fila::replica
