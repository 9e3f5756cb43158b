#include "server/replica/calls/client_calls.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace fila::replica {

void ClientCalls::Route() {
  reads_.Run();
  EndDueCalls();
  leader_wait_.Run();
  forwarder_.RetryOverdue();
  router_.Run();
  reads_.Run();  // a cluster of one already has its quorum
}

void ClientCalls::Propose() {
  batcher_.AdmitReadyLeases();
  dequeues_.RetryOverdue();
  batcher_.AdmitHeld();
  section_.Run();
}

void ClientCalls::EndDueCalls() {
  for (const CallNumber number : context_.calls.TakeDue(context_.now())) {
    Call* call = context_.calls.Find(number);
    if (call == nullptr) continue;
    if (call->state == CallState::kParked) {
      dequeues_.OnDue(*call);
    } else if (call->deadline <= context_.now()) {
      responder_.GiveUp(*call, responder_.WhyTimedOut(*call));
    }
  }
}

void ClientCalls::OnSteppedDown() {
  planner_.Reset();
  batcher_.Reset();
  reads_.Reset();
  router_.ReturnToWaiting();
}

void ClientCalls::OnStateReplaced(LogIndex index) {
  planner_.OnStateReplaced();
  batcher_.ResubmitDropped(index);
}

void ClientCalls::OnApplied(Applied& event) {
  planner_.OnApplied(event);
  for (queue::EntryResult& entry : event.results) FinishEntry(entry, event.hints);
}

void ClientCalls::FinishEntry(queue::EntryResult& entry, const queue::Hints& hints) {
  const std::vector<CallNumber> numbers = batcher_.TakeApplied(entry.index);
  bool put_off = false;
  for (size_t i = 0; i < numbers.size() && i < entry.results.size(); ++i) {
    Call* call = context_.calls.Find(numbers[i]);
    if (call == nullptr) continue;
    storage::v1::CommandResult& result = entry.results[i];
    if (call->dequeue() != nullptr) {
      put_off = put_off || WhyEmpty(result.lease()) == EmptyReason::kPutOff;
      dequeues_.OnApplied(*call, result, hints);
    } else if (result.put_off()) {
      put_off = true;
      router_.OnPutOff(*call);
    } else {
      FinishWrite(*call, result, entry.index);
    }
  }
  if (put_off) batcher_.SortByArrival();
}

void ClientCalls::FinishWrite(Call& call, storage::v1::CommandResult& result, LogIndex index) {
  if (result.has_enqueue()) result.mutable_enqueue()->set_replicas_synced(context_.protocol.ReplicasSynced(index));
  if (result.has_complete()) {
    for (storage::v1::EnqueueOutcome& added : *result.mutable_complete()->mutable_added()) {
      added.set_replicas_synced(context_.protocol.ReplicasSynced(index));
    }
  }
  responder_.Answer(call, {.result = std::move(result)});
}

absl::Time ClientCalls::NextWake() const {
  return std::min({context_.calls.next_due(), context_.IfAhead(planner_.supply().next_reopening()), batcher_.NextWake(),
                   section_.NextWake()});
}

void ClientCalls::Describe(View* view) const {
  view->calls_waiting = context_.calls.waiting().size();
  view->sends_away = leader_wait_.sends_away();
  view->held_by_old_rules = router_.held_by_old_rules();
  section_.Describe(view);
}

}  // namespace fila::replica
