#include "server/replica/calls/call_table.h"

#include "server/common/tasks/queue_of_enqueue.h"

namespace fila::replica {

CallOutcome Ended(CallEnd end) {
  CallOutcome outcome;
  outcome.end = end;
  return outcome;
}

CallOutcome NothingReady() {
  CallOutcome outcome;
  outcome.result.mutable_lease();
  return outcome;
}

void AnsweredDequeues::Remember(uint64_t id, const storage::v1::LeaseOutcome& leases) {
  if (leases.tasks_size() == 0 || !first_tokens_.emplace(id, leases.tasks(0).token()).second) return;
  order_.push_back(id);
  if (order_.size() <= kAnsweredDequeuesKept) return;
  first_tokens_.erase(order_.front());
  order_.pop_front();
}

bool AnsweredDequeues::Gave(uint64_t id, const storage::v1::LeaseOutcome& leases) const {
  const auto answer = first_tokens_.find(id);
  return answer != first_tokens_.end() && leases.tasks_size() > 0 && answer->second == leases.tasks(0).token();
}

bool CallTable::HasRoomFor(CommandClass command_class) const {
  const size_t factor = command_class == CommandClass::kFollowUp ? 2 : 1;
  return calls_.size() < factor * kCallsMax && bytes_ < factor * kCallBytesMax;
}

bool CallTable::IsCrowded(const Call& call, uint64_t bytes) const {
  if (call.large || call.command_class != CommandClass::kNewWork || call.command.empty()) return false;
  const auto queue = queue_bytes_.find(QueueOfEnqueue(call.command));
  return (queue == queue_bytes_.end() ? 0 : queue->second) + call.command.size() > bytes;
}

Call& CallTable::Add(Call call) {
  const CallNumber number = ++last_number_;
  call.number = number;
  call.state = Call::State::kWaiting;
  call.bytes = call.command.size() + sizeof(Call);
  bytes_ += call.bytes;
  if (call.write() && call.command_class == CommandClass::kNewWork) call.work = call.command.size() + kCallWork;
  enqueue_work_ += call.work;
  large_work_ += call.large ? call.work : 0;
  crowded_work_ += call.crowded ? call.work : 0;
  if (call.work > 0) queue_bytes_[std::string(QueueOfEnqueue(call.command))] += call.bytes;
  if (call.id != 0) numbers_.emplace_hint(numbers_.end(), std::pair(call.origin, call.id), number);
  if (call.deadline != absl::InfiniteFuture()) due_.emplace(call.deadline, number);
  waiting_.insert(waiting_.end(), number);
  return calls_.emplace_hint(calls_.end(), number, std::move(call))->second;
}

Call* CallTable::Find(CallNumber number) {
  const auto call = calls_.find(number);
  return call == calls_.end() ? nullptr : &call->second;
}

Call* CallTable::Find(NodeId origin, uint64_t id) {
  const auto number = numbers_.find({origin, id});
  return number == numbers_.end() ? nullptr : Find(number->second);
}

void CallTable::LeaveState(Call& call) {
  if (call.state == Call::State::kWaiting) waiting_.erase(call.number);
  if (call.state != Call::State::kParked) return;
  const auto queue = parked_.find(call.dequeue()->lease.queue());
  queue->second.erase(call.number);
  if (queue->second.empty()) parked_.erase(queue);
}

void CallTable::Move(Call* call, Call::State state) {
  LeaveState(*call);
  call->state = state;
  if (state == Call::State::kWaiting) waiting_.insert(call->number);
  if (state == Call::State::kParked) parked_[call->dequeue()->lease.queue()].insert(call->number);
}

void CallTable::Erase(Call& call) {
  LeaveState(call);
  bytes_ -= call.bytes;
  enqueue_work_ -= call.work;
  large_work_ -= call.large ? call.work : 0;
  crowded_work_ -= call.crowded ? call.work : 0;
  if (call.work > 0) {
    const auto queue = queue_bytes_.find(QueueOfEnqueue(call.command));
    queue->second -= call.bytes;
    if (queue->second == 0) queue_bytes_.erase(queue);
  }
  if (call.id != 0) numbers_.erase({call.origin, call.id});
  due_.erase({call.deadline, call.number});
  due_.erase({call.wait_until, call.number});
  calls_.erase(call.number);
}

Call* CallTable::OldestParked(const std::string& queue, CallNumber from) {
  const auto parked = parked_.find(queue);
  if (parked == parked_.end()) return nullptr;
  const auto oldest = parked->second.lower_bound(from);
  return oldest == parked->second.end() ? nullptr : Find(*oldest);
}

void CallTable::Postpone(Call* call, absl::Time deadline) {
  due_.erase({call->deadline, call->number});
  call->deadline = deadline;
  due_.emplace(deadline, call->number);
}

std::vector<CallNumber> CallTable::TakeDue(absl::Time now) {
  std::vector<CallNumber> due;
  while (!due_.empty() && due_.begin()->first <= now) {
    due.push_back(due_.begin()->second);
    due_.erase(due_.begin());
  }
  return due;
}

}  // namespace fila::replica
