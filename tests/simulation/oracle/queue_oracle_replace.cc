// A task with a key replaces the task with that key which has never left the queue. Once it is delivered, it
// ends the older one that has.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/queue/rows/lookup.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kReplaced[] = "a key replaces exactly the task that was never delivered";
constexpr char kTakesOver[] = "a replacement takes over the place and the time";

}  // namespace

std::string QueueOracle::ReplaceKeyOf(const storage::v1::TaskToAdd& added) const {
  return apply_version_ >= queue::kApplyVersionOfReplaceKeys && added.set().empty() ? added.replace_key() : "";
}

const QueueOracle::Task* QueueOracle::FindReplaceable(const std::string& queue, const std::string& key) const {
  if (key.empty()) return nullptr;
  for (const auto& [id, task] : tasks_) {
    if (task.replaceable && task.replace_key == key && task.queue == queue) return &task;
  }
  return nullptr;
}

void QueueOracle::TakePlace(const storage::v1::TaskToAdd& added, Task* task) {
  task->replace_key = ReplaceKeyOf(added);
  const Task* replaced = FindReplaceable(task->queue, task->replace_key);
  const Task* old = replaced != nullptr && replaced->state != Task::State::kDead ? replaced : nullptr;
  task->max_delay_us = added.max_delay_us();
  if (old != nullptr && old->max_delay_us != 0 && apply_version_ >= queue::kApplyVersionOfOutrunKeys) {
    task->max_delay_us = std::min(old->max_delay_us, added.max_delay_us() != 0 ? added.max_delay_us() : INT64_MAX);
  }
  task->place = old != nullptr ? old->place : tasks_enqueued_;
  task->enqueued_us = old != nullptr ? old->enqueued_us : now_.cluster_time_us;
  if (task->replace_key.empty()) return;
  for (auto& [id, other] : tasks_) {
    if (&other == task || other.state == Task::State::kEnded || other.replace_key != task->replace_key) continue;
    tasks_to_check_.emplace_back(id, kReplaced);
    if (&other != replaced) continue;
    Remove(&other);
    other.replaced_by = task->id;
    other.brought_back = false;
  }
  task->replaceable = true;
  waiting_keyed_[KeyOf(task->queue, task->id)] = false;
  queues_.at(task->queue).had_keys = true;
  if (task->max_delay_us != 0)
    task->ready_from_us = std::min(task->ready_from_us, task->enqueued_us + task->max_delay_us);
  if (apply_version_ < queue::kApplyVersionOfOutrunKeys) task->max_delay_us = 0;
  tasks_to_check_.emplace_back(KeyOf(task->queue, task->id), kTakesOver);
}

bool QueueOracle::Outrun(Task* task) {
  if (!task->replaceable || task->outran_from != 0 || apply_version_ < queue::kApplyVersionOfOutrunKeys) return false;
  return TakeOver(task);
}

bool QueueOracle::TakeOver(Task* task) {
  task->outran_from = task->place;
  for (auto& [key, older] : tasks_) {
    if (older.outran_from == 0 || &older == task || older.replace_key != task->replace_key) continue;
    if (older.queue != task->queue) continue;
    task->outran_from = std::exchange(older.outran_from, 0);
    if (older.state == Task::State::kDead) {
      older.replaced_by = task->id;
      tasks_to_check_.emplace_back(key, kNewestLast);
      Remove(&older);
      return false;
    }
    older.outrun_by = task->id;
    ExpireIfLate(&older);
    return older.state == Task::State::kEnded;
  }
  return false;
}

bool QueueOracle::HasRunningTwin(const Task& task) const {
  if (task.replace_key.empty() || apply_version_ < queue::kApplyVersionOfHeldKeys) return false;
  return std::ranges::any_of(tasks_, [&](const auto& known) {
    const Task& other = known.second;
    return other.state == Task::State::kLeased && other.replace_key == task.replace_key && other.queue == task.queue;
  });
}

// A lease from an older version holds others only while it is its key's newest delivery.
bool QueueOracle::MustWaitForTwin(const Task& task) const {
  return !task.replace_key.empty() && std::ranges::any_of(tasks_, [&](const auto& known) {
    const Task& other = known.second;
    return other.state == Task::State::kLeased && other.blocks_key && other.replace_key == task.replace_key &&
           other.queue == task.queue;
  });
}

// When a task that was ready is held depends on which tasks a dequeue has looked at, so the model can't tell by itself.
bool QueueOracle::FollowHolds(const storage::v1::LeaseOutcome* leased) {
  auto freed = std::exchange(freed_keys_, {});
  std::map<uint64_t, Task*> waiting;  // by place
  for (auto& named : tasks_) {
    Task& task = named.second;
    if (task.state != Task::State::kReady || task.replace_key.empty()) continue;
    const auto is_twin = [&](const storage::v1::LeasedTaskOutcome& one) {
      const auto other = tasks_.find(KeyOf(leased->queue(), one.task_id()));
      return other != tasks_.end() && &other->second != &task && other->second.queue == task.queue &&
             other->second.replace_key == task.replace_key && apply_version_ >= queue::kApplyVersionOfHeldKeys;
    };
    const bool has_twin = HasRunningTwin(task) || (leased != nullptr && std::ranges::any_of(leased->tasks(), is_twin));
    if (task.held || (has_twin && IsDue(task))) waiting[task.place] = &task;
  }
  if (waiting.empty()) return false;
  const queue::MapTable table = replay_.After(commands_done_);
  bool found_new = false;
  for (const auto& [place, task] : waiting) {
    std::string key;
    std::string bytes;
    queue::TaskRow row;
    const bool held = queue::FindRows(table, NumberOf(task->queue), task->id, &key, &bytes, &row) && row.held;
    const bool is_next = task->held && !HasRunningTwin(*task) && freed.erase({task->queue, task->replace_key}) > 0;
    Require(!held || !is_next, "the end of a lease wakes the next task of its key", "task ", task->id,
            " is still held");
    found_new |= held && !task->held;
    if (held || task->held) {
      task->ready_from_us = held ? row.due_us : 0;
      returning_.insert(KeyOf(task->queue, task->id));
      waiting_keyed_[KeyOf(task->queue, task->id)] = false;
    }
    if (held && !task->has_own_ttl && task->expires_us != 0) task->expires_us = row.expires_us;
    task->held = held;
  }
  // A dequeue may have chosen a task, and then held it for a redriven one with its key.
  for (const auto& [place, task] : waiting) {
    if (leased != nullptr && task->held && task->replaceable && WasChosenForKey(*task)) found_new |= Outrun(task);
  }
  return found_new;
}

void QueueOracle::OutrunInGroups() {
  for (auto at = waiting_keyed_.begin(); at != waiting_keyed_.end();) {
    const auto known = tasks_.find(at->first);
    const bool waits = known != tasks_.end() && known->second.state == Task::State::kReady;
    const bool has_changed = waits && (!std::exchange(at->second, true) || IsDue(known->second));
    at = waits && !IsDue(known->second) ? std::next(at) : waiting_keyed_.erase(at);
    if (!has_changed || !queues_.at(known->second.queue).ordered_groups) continue;
    const Task* newer = FindReplaceable(known->second.queue, known->second.replace_key);
    if (newer == nullptr || newer->group.empty() || !IsDue(*newer)) continue;
    const bool is_blocked = std::ranges::any_of(tasks_, [&](const auto& other) {
      const Task& older = other.second;
      return older.outran_from != 0 && older.state == Task::State::kReady && older.queue == newer->queue &&
             older.replace_key == newer->replace_key && older.group == newer->group;
    });
    if (is_blocked) Outrun(&tasks_.at(KeyOf(newer->queue, newer->id)));
  }
}

bool QueueOracle::OutrunUndelivered(const std::string& queue) {
  bool outran = false;
  for (auto& [key, task] : tasks_) {
    if (!task.replaceable || task.queue != queue || !IsDue(task)) continue;
    if (queues_.at(queue).groups.Allowance(task.group, now_.cluster_time_us) > 0) continue;
    if (WasChosenForKey(task)) outran |= Outrun(&task);
  }
  return outran;
}

bool QueueOracle::WasChosenForKey(const Task& task) {
  std::string row_key;
  std::string row;
  queue::NameKey(queue::RowKind::kDelivered, NumberOf(task.queue), task.replace_key, &row_key);
  if (!replay_.After(commands_done_).Get(row_key, &row)) return false;
  queue::RowReader reader(row);
  reader.Varint();
  return reader.rest() == task.id;
}

int64_t QueueOracle::KnownUntilUs(const Task& task) const {
  const int64_t least_us = task.replace_key.empty() || task.purged ? 0 : kKeyedKeptUs;
  return now_.cluster_time_us + std::max(queues_.at(task.queue).dedup_window_us, least_us);
}

bool QueueOracle::LacksRoom(const storage::v1::EnqueueCommand& command, int from, int to) const {
  Growth growth;
  std::set<std::string> ids;
  std::map<std::string, int64_t> newest;  // the sizes of these tasks, by key
  for (int i = from; i < to; ++i) {
    const storage::v1::TaskToAdd& added = command.tasks(i);
    const IdUse::Kind use = UseOf(command.queue(), added, command.call()).kind;
    if (use >= IdUse::Kind::kTaken || !ids.insert(added.task_id()).second) continue;
    if (use == IdUse::Kind::kRedrive) {
      if (IsFull(command.queue(), {.tasks = ++growth.tasks, .is_redrive = true})) return true;
      continue;
    }
    const std::string key = ReplaceKeyOf(added);
    const Task* old = FindReplaceable(command.queue(), key);
    if (old != nullptr && old->state != Task::State::kDead) newest.emplace(key, old->bytes);
    const bool replaces = newest.contains(key);
    const int64_t more = std::ssize(added.payload()) - (replaces ? newest.at(key) : 0);
    if (!key.empty()) newest[key] = std::ssize(added.payload());
    growth.tasks += replaces ? 0 : 1;
    growth.bytes += more;
    if (replaces && more <= 0) continue;
    if (IsFull(command.queue(), {.tasks = replaces ? 0 : growth.tasks, .bytes = growth.bytes})) return true;
  }
  return false;
}

}  // namespace fila::sim
