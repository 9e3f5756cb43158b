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

void SlowGroup::Began(const v1::LeasedTask& task, Clock::time_point now) {
  if (one_slot_) return;
  ForgetIfGone(now);
  CountRunning(task.group(), 1);
}

void SlowGroup::Ended(const v1::LeasedTask& task, Clock::duration took, Clock::time_point now, bool plain_ack) {
  if (one_slot_) return;
  ForgetIfGone(now);  // while this task still counts
  CountRunning(task.group(), -1);
  has_groups_ = has_groups_ || !task.group().empty();
  if (took >= kSlowTaskMin) {
    if (last_slow_ == task.group()) group_ = task.group();
    last_slow_ = task.group();
  } else if (plain_ack && has_groups_) {
    unanswered_.emplace(HashOfLease(task), Ack{.group = task.group()});
  }
  if (group_ == task.group()) until_ = now + kLinger;
}

void SlowGroup::CountRunning(const std::string& group, int change) {
  if (group.empty()) {
    running_without_group_ += change;
    return;
  }
  const auto entry = running_.try_emplace(group).first;
  entry->second += change;
  if (entry->second == 0) running_.erase(entry);
}

bool SlowGroup::Runs(const std::string& group) const {
  return group.empty() ? running_without_group_ > 0 : running_.contains(group);
}

void SlowGroup::ForgetIfGone(Clock::time_point now) {
  if (!group_ || now < until_ || Runs(*group_)) return;
  if (last_slow_ == group_) last_slow_.reset();
  group_.reset();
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
  ForgetIfGone(now);
  if (!group_) return slots;
  size_t acks = 0;
  for (auto& [lease, ack] : unanswered_) {
    ack.awaited = ack.group != *group_;
    if (ack.awaited) ++acks;
  }
  if (acks == 0) return slots;
  wait_ = Wait{.slots = slots, .acks = acks, .deadline = now + kAckWaitMax};
  return 0;
}

}  // namespace fila::client
