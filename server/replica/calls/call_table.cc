#include "server/replica/calls/call_table.h"

#include "common/base/invariant.h"

namespace fila::replica {

bool CallTable::HasRoomFor(CommandClass command_class) const {
  const size_t factor = command_class == CommandClass::kFollowUp ? 2 : 1;
  return calls_.size() < factor * kCallsMax && bytes_ < factor * kCallBytesMax;
}

uint64_t CallTable::EnqueuedBytes(const std::string& queue) const {
  const auto bytes = queue_bytes_.find(queue);
  return bytes == queue_bytes_.end() ? 0 : bytes->second;
}

Call& CallTable::Add(Call&& call) {
  const CallNumber number = ++last_number_;
  call.number = number;
  call.state = CallState::kWaiting;
  CallLoad& load = call.load;
  load.bytes = call.command.size() + kCallOverheadBytes;
  bytes_ += load.bytes;
  if (call.is_enqueue()) {
    load.work = call.command.size() + kCallWork;
    enqueue_work_.all += load.work;
    enqueue_work_.large += load.large ? load.work : 0;
    enqueue_work_.crowded += load.crowded ? load.work : 0;
    queue_bytes_[call.summary.queue] += load.bytes;
  }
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

Call* CallTable::FindIn(CallState state, CallNumber number) {
  Call* call = Find(number);
  return call != nullptr && call->state == state ? call : nullptr;
}

void CallTable::LeaveState(Call& call) {
  if (call.state == CallState::kWaiting) waiting_.erase(call.number);
  if (call.state != CallState::kParked) return;
  const auto queue = parked_.find(call.dequeue()->lease.queue());
  FILA_INVARIANT(queue != parked_.end(), "a parked dequeue is listed under its queue");
  queue->second.erase(call.number);
  if (queue->second.empty()) parked_.erase(queue);
}

void CallTable::Move(Call& call, CallState next) {
  FILA_INVARIANT(MayMove(call, next), "a call follows the table of transitions");
  LeaveState(call);
  call.state = next;
  if (next == CallState::kWaiting) waiting_.insert(call.number);
  if (next == CallState::kParked) parked_[call.dequeue()->lease.queue()].insert(call.number);
}

void CallTable::Erase(Call& call) {
  LeaveState(call);
  const CallLoad& load = call.load;
  FILA_INVARIANT(load.bytes <= bytes_ && load.work <= enqueue_work_.all, "a call's load was counted when it was added");
  bytes_ -= load.bytes;
  if (call.is_enqueue()) {
    enqueue_work_.all -= load.work;
    enqueue_work_.large -= load.large ? load.work : 0;
    enqueue_work_.crowded -= load.crowded ? load.work : 0;
    const auto queue = queue_bytes_.find(call.summary.queue);
    queue->second -= load.bytes;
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

void CallTable::Postpone(Call& call, absl::Time deadline) {
  due_.erase({call.deadline, call.number});
  call.deadline = deadline;
  due_.emplace(deadline, call.number);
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
