#include "server/replica/calls/task_supply.h"

#include <algorithm>

namespace fila::replica {
namespace {

constexpr size_t kReadyKnownMax = 100'000;
constexpr size_t kComingEntriesMax = 8;

}  // namespace

void TaskSupply::NoteReady(const queue::ReadyCount& hint, absl::Time more_at) {
  if (ready_.size() >= kReadyKnownMax) ready_.clear();  // unknown again until a lease is tried
  Known& known = ready_[hint.queue];
  if (known.more_at != more_at) {
    more_at_.erase({known.more_at, hint.queue});
    if (more_at != absl::InfiniteFuture()) more_at_.emplace(more_at, hint.queue);
  }
  known = {.hint = hint, .more_at = more_at};
}

void TaskSupply::NoteNoneReady(const std::string& queue) {
  const queue::ReadyCount* before = HintOf(queue);
  queue::ReadyCount none = before != nullptr ? *before : queue::ReadyCount{.queue = queue};
  none.ready = none.others = 0;
  none.limited.clear();
  NoteReady(none, absl::InfiniteFuture());
}

std::vector<std::string> TaskSupply::TakeReopened(absl::Time now) {
  std::vector<std::string> queues;
  for (; next_reopening() <= now; more_at_.erase(more_at_.begin())) {
    ready_.erase(queues.emplace_back(more_at_.begin()->second));
  }
  return queues;
}

void TaskSupply::NoteCommand(const CommandSummary& command) {
  for (const auto& [queue, tasks] : command.new_tasks) {
    queue::NewTasks& coming = forming_[queue];
    coming.Add(tasks);
    // What holds older tasks back will probably hold these too. They may be of another group, so one lease tries.
    const queue::ReadyCount* hint = HintOf(queue);
    if (hint != nullptr && hint->backlog > hint->ready) coming.count = 1;
  }
}

void TaskSupply::OnProposed(LogIndex index) {
  if (forming_.empty()) return;
  proposed_.emplace_back(index, std::exchange(forming_, {}));
  if (proposed_.size() > kComingEntriesMax) proposed_.pop_front();
}

void TaskSupply::OnApplied(LogIndex index) {
  while (!proposed_.empty() && proposed_.front().first <= index) proposed_.pop_front();
}

void TaskSupply::NoteAsked(const DequeueCall& dequeue) {
  uint64_t wanted = dequeue.lease.max_tasks();
  Asked& asked = asked_[dequeue.lease.queue()];
  asked.tasks += wanted;
  asked.calls += dequeue.may_repeat ? 0 : 1;
  const auto take_from = [&](TasksByQueue& entry) {
    const auto coming = entry.find(dequeue.lease.queue());
    if (coming == entry.end()) return;
    const uint64_t taken = std::min(wanted, coming->second.count);
    coming->second.count -= taken;
    wanted -= taken;
  };
  for (auto& [index, entry] : proposed_) take_from(entry);
  take_from(forming_);
}

void TaskSupply::NoLongerAsked(const DequeueCall& dequeue) {
  const auto asked = asked_.find(dequeue.lease.queue());
  if (asked == asked_.end()) return;
  asked->second.tasks -= std::min<uint64_t>(asked->second.tasks, dequeue.lease.max_tasks());
  asked->second.calls -= std::min<uint64_t>(asked->second.calls, dequeue.may_repeat ? 0 : 1);
  if (asked->second.tasks == 0) asked_.erase(asked);
}

bool TaskSupply::MayHaveReady(const std::string& queue) const {
  const queue::ReadyCount* hint = HintOf(queue);
  return (hint == nullptr ? 1 : hint->ready) > AskedOf(queue).tasks;
}

bool TaskSupply::HasNothingLeft(const std::string& queue) const {
  const queue::ReadyCount* hint = HintOf(queue);
  return hint != nullptr && hint->ready <= AskedOf(queue).calls;
}

queue::NewTasks TaskSupply::ComingTo(const std::string& queue) const {
  queue::NewTasks all;
  const auto add = [&](const TasksByQueue& entry) {
    if (const auto coming = entry.find(queue); coming != entry.end()) all.Add(coming->second);
  };
  for (const auto& [index, entry] : proposed_) add(entry);
  add(forming_);
  return all;
}

bool TaskSupply::MayHandOff(const storage::v1::LeaseCommand& lease, int64_t shortest_run_us) const {
  const queue::ReadyCount* hint = HintOf(lease.queue());
  if (hint == nullptr || !hint->exists || hint->max_attempts == 1) return false;
  const int64_t lease_us = lease.default_duration() && hint->lease_us > 0 ? hint->lease_us : lease.lease_duration_us();
  queue::NewTasks tasks = ComingTo(lease.queue());  // the lease may get any of them
  if (hint->time_limit_us > 0) tasks.Add({.time_limit_us = hint->time_limit_us});
  if (hint->ttl_us > 0) tasks.Add({.ttl_us = hint->ttl_us});
  return std::min(lease_us, tasks.time_limit_us) >= shortest_run_us && tasks.ttl_us >= lease_us;
}

bool TaskSupply::HasBacklog(const std::string& queue) const {
  const queue::ReadyCount* hint = HintOf(queue);
  return hint != nullptr && hint->backlog > 0;
}

bool TaskSupply::IsHeldBack(const storage::v1::LeaseCommand& lease) const {
  const queue::ReadyCount* hint = HintOf(lease.queue());
  if (hint == nullptr) return false;
  const auto limit = hint->limited.find(lease.worker_id());
  if (limit == hint->limited.end()) return false;
  return limit->second == queue::Allowed::kNothing || hint->others <= AskedOf(lease.queue()).tasks;
}

uint64_t TaskSupply::ProbableBytes(const storage::v1::LeaseCommand& lease) const {
  const queue::ReadyCount* hint = HintOf(lease.queue());
  return hint == nullptr ? 0 : std::min<uint64_t>(lease.max_tasks(), hint->ready) * hint->task_bytes;
}

const queue::ReadyCount* TaskSupply::HintOf(std::string_view queue) const {
  const auto known = ready_.find(queue);
  return known == ready_.end() ? nullptr : &known->second.hint;
}

TaskSupply::Asked TaskSupply::AskedOf(const std::string& queue) const {
  const auto asked = asked_.find(queue);
  return asked == asked_.end() ? Asked() : asked->second;
}

}  // namespace fila::replica
