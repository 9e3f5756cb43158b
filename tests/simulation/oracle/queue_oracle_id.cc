// A new call brings back a task that was cancelled or is dead. A retry or a late copy never does.
#include <algorithm>
#include <string>
#include <utility>

#include "server/queue/machine/state/repeats.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {

QueueOracle::IdUse QueueOracle::UseOf(const std::string& queue, const storage::v1::TaskToAdd& added,
                                      Ticket call) const {
  const auto known = tasks_.find(KeyOf(queue, added.task_id()));
  if (known == tasks_.end()) return {};
  const Task& task = known->second;
  IdUse use{.kind = IdUse::Kind::kTaken, .first = &task, .added = &task};
  if (apply_version_ < queue::kApplyVersionOfReusedIds) return use;
  use.is_retry = added.request() != 0 ? added.request() == task.request : call != 0 && call == task.call;
  if (use.is_retry) return use;
  const uint32_t number = (dormant_.contains(queue) ? dormant_ : queues_).at(queue).number;
  if (const auto met = met_.find({number, task.id, added.request() != 0 ? added.request() : call}); met != met_.end()) {
    use.is_retry = true;
    use.added = &met->second;
    if (met->second.index != task.index || met->second.place != task.place) use.first = &met->second;
    return use;
  }
  const auto by = tasks_.find(KeyOf(queue, task.replaced_by));
  const bool displaced = task.displaced && added.request() != 0 && added.request() != UINT32_MAX &&
                         (by == tasks_.end() || by->second.replaced_by.empty() || by->second.brought_back);
  const bool cancelled = StateOf(task) == storage::v1::TASK_STATE_CANCELLED && (task.replaced_by.empty() || displaced);
  if (!cancelled && (task.state != Task::State::kDead || task.payload != added.payload())) return use;
  use.kind = added.request() == 0 ? IdUse::Kind::kEnded : cancelled ? IdUse::Kind::kReuse : IdUse::Kind::kRedrive;
  return use;
}

void QueueOracle::RememberCall(uint32_t call, const Task& met, int64_t for_us) {
  if (call == 0 || apply_version_ < queue::kApplyVersionOfReusedIds) return;
  const Queue& queue = queues_.at(met.queue);
  Task& kept = met_[{queue.number, met.id, call}] = met;
  kept.state = Task::State::kEnded;  // for when another task has taken the id
  kept.acked_token = 0;
  kept.known_until_us = now_.cluster_time_us + std::max(for_us, queue::kOutcomeKeptUs);
}

void QueueOracle::FreeId(const std::string& name) {
  const Task& task = tasks_.at(name);
  RememberCall(task.request != 0 ? task.request : static_cast<uint32_t>(task.call), task,
               queues_.at(task.queue).dedup_window_us);
  tasks_.erase(name);
}

void QueueOracle::RedriveByEnqueue(const storage::v1::TaskToAdd& added, Task* task) {
  RememberCall(task->request != 0 ? task->request : static_cast<uint32_t>(task->call), *task,
               queues_.at(task->queue).dedup_window_us);
  if (ReplaceKeyOf(added) != task->replace_key) {
    task->replace_key.clear();
    task->replaceable = false;
    task->outran_from = 0;
  } else if (!task->replace_key.empty() && !task->replaceable) {
    if (const Task* found = FindReplaceable(task->queue, task->replace_key)) {
      Task& waiting = tasks_.at(KeyOf(found->queue, found->id));
      Remove(&waiting);
      waiting.replaced_by = task->id;
    }
    if (task->outran_from == 0) TakeOver(task);
  }
  const bool joins = !added.set().empty() && !sets_.at(added.set()).lists_members;  // the others share it
  const Membership died_in = joins ? std::exchange(task->died_in, {}) : Membership{};
  const int64_t delay_us = std::min(added.delay_us(), added.max_delay_us() != 0 ? added.max_delay_us() : INT64_MAX);
  Revive(task, delay_us == 0 ? 0 : now_.cluster_time_us + delay_us);
  if (joins) {
    const bool remembers =
        SetOf(died_in) == added.set() && (task->died_in_noted || sets_.at(added.set()).definition.count_redriven());
    task->member = remembers ? TakeBack(died_in) : AddMember(added.set());
  }
  task->time_limit_us = added.time_limit_us();
  StartTtl(added, task);
}

void QueueOracle::StartTtl(const storage::v1::TaskToAdd& added, Task* task) const {
  const int64_t now_us = now_.cluster_time_us;
  task->ttl_from_us =
      apply_version_ >= queue::kApplyVersionOfTtlFromDue ? std::max(task->ready_from_us, now_us) : now_us;
  task->has_own_ttl = added.ttl_us() != 0;
  const int64_t of_queue_us = queues_.at(task->queue).ttl_us;
  task->expires_us = task->has_own_ttl  ? now_us + added.ttl_us()
                     : of_queue_us == 0 ? 0
                                        : task->ttl_from_us + of_queue_us;
}

}  // namespace fila::sim
