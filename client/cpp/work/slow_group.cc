#include "client/cpp/work/slow_group.h"

#include <algorithm>
#include <functional>
#include <string_view>

namespace fila::client {
namespace {

// Spares each task a copy of its id. A collision would only let one dequeue go early.
uint64_t HashOfLease(const v1::LeasedTask& task) {
  return std::hash<std::string_view>()(task.task_id()) ^ task.lease_token();
}

}  // namespace

void SlowGroup::Ended(const v1::LeasedTask& task, Clock::duration took, Clock::time_point now, bool plain_ack) {
  has_groups_ = has_groups_ || !task.group().empty();
  if (took < kSlowTaskMin) {
    if (plain_ack && has_groups_) unanswered_.emplace(HashOfLease(task), Ack{.group = task.group()});
    return;
  }
  if (last_slow_ == task.group()) {
    until_ = group_ == task.group() ? std::max(until_, now + 2 * took) : now + 2 * took;
    group_ = task.group();
  }
  last_slow_ = task.group();
}

bool SlowGroup::Answered(const v1::LeasedTask& task) {
  if (unanswered_.empty()) return false;
  const auto ack = unanswered_.extract(HashOfLease(task));
  return wait_ && !ack.empty() && ack.mapped().awaited && --wait_->acks == 0;
}

uint32_t SlowGroup::Admit(uint32_t slots, Clock::time_point now) {
  if (wait_) {
    if (wait_->acks > 0 && now < wait_->deadline) return 0;
    slots = std::min(slots, wait_->slots);
    wait_.reset();
    return slots;
  }
  if (now >= until_) return slots;
  size_t acks = 0;
  for (auto& [lease, ack] : unanswered_) {
    ack.awaited = ack.group != group_;
    if (ack.awaited) ++acks;
  }
  if (acks == 0) return slots;
  wait_ = Wait{.slots = slots, .acks = acks, .deadline = now + kAckWaitMax};
  return 0;
}

}  // namespace fila::client
