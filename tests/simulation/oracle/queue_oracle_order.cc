// Which tasks a dequeue must get: priorities, ordered groups, and the limit per group.
#include <algorithm>

#include "server/queue/machine/task_machine.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {

// Whether another task of its group is leased or waits for its retry. A suspect only waits for one that is leased.
bool QueueOracle::IsGroupBusy(const Task& task) const {
  return std::any_of(tasks_.begin(), tasks_.end(), [&](const auto& known) {
    const Task& other = known.second;
    const bool retried_later = other.state == Task::State::kReady && other.token != 0 && !other.slowly_redriven &&
                               other.ready_from_us > now_.cluster_time_us;
    const bool waits = retried_later || other.held || (other.state == Task::State::kReady && other.suspect);
    return &other != &task && other.queue == task.queue && other.group == task.group &&
           (other.state == Task::State::kLeased || (waits && !task.suspect));
  });
}

uint32_t QueueOracle::GroupLimit(const std::string& queue, const std::string& group) const {
  if (group.empty() || apply_version_ < queue::kApplyVersionKept) return 0;
  const storage::v1::GroupSettings& own = queues_.at(queue).groups.Get(group).own;
  return own.has_max_leased() ? own.max_leased() : queues_.at(queue).limits.max_leased_per_group();
}

bool QueueOracle::IsDue(const Task& task) const { return StateOf(task) == storage::v1::TASK_STATE_READY; }

// A suspect that is ready keeps a slot of its group.
bool QueueOracle::IsGroupFull(const Task& task) const {
  if (task.group.empty()) return false;
  if (queues_.at(task.queue).was_ordered && IsGroupBusy(task)) return true;
  const uint32_t limit = GroupLimit(task.queue, task.group);
  return limit != 0 && limit <= std::ranges::count_if(tasks_, [&](const auto& known) {
                         const Task& other = known.second;
                         return other.queue == task.queue && other.group == task.group &&
                                (other.state == Task::State::kLeased || (other.suspect && IsDue(other)));
                       });
}

bool QueueOracle::MustWaitForGroup(const Task& task) const {
  return GroupOpensUs(task) > now_.cluster_time_us || IsGroupFull(task);
}

void QueueOracle::CheckGroupLimit(const Task& task) const {
  const uint32_t limit = GroupLimit(task.queue, task.group);
  if (limit == 0) return;
  const auto leased = std::ranges::count_if(tasks_, [&](const auto& known) {
    const Task& other = known.second;
    return other.queue == task.queue && other.group == task.group && other.state == Task::State::kLeased;
  });
  Require(leased <= limit, "no group has more leases than its limit", "group ", task.group, " has ", leased,
          " leases, and its limit is ", limit);
}

void QueueOracle::CheckNothingHeldUp(const storage::v1::LeaseCommand& command) const {
  const auto found = queues_.find(command.queue());
  if (found == queues_.end() || apply_version_ < queue::kApplyVersionKept || !due_handled_) return;
  const bool restricts = found->second.limits.max_leased_per_group() != 0 || !found->second.groups.all().empty();
  if (!restricts || IsHeldUp(command.queue())) return;
  const bool suspects_matter = std::ranges::any_of(tasks_, [&](const auto& known) {
    const Task& task = known.second;
    // A purged suspect keeps its worker to itself until it is swept.
    const bool has_worker = task.state == Task::State::kLeased || (task.purged && task.alone);
    return task.queue == command.queue() && task.suspect &&
           (IsDue(task) || (has_worker && task.worker_id == command.worker_id()));
  });
  const bool bytes_matter = std::ranges::any_of(tasks_, [&](const auto& known) {
    return known.second.bytes >= queue::kLeaseBytesMax && known.second.state != Task::State::kEnded;
  });
  if (suspects_matter || bytes_matter) return;
  for (const auto& [id, task] : tasks_) {
    Require(task.queue != command.queue() || !IsDue(task) || MustWaitForGroup(task),
            "a group holds up no other, and its own tasks only while it must", "a dequeue with room leaves task ", id,
            " behind");
  }
}

void QueueOracle::CheckOrder(const std::string& queue, const std::vector<const Task*>& leased, bool outran) const {
  if (leased.empty()) return;
  const bool ordered = queues_.at(queue).ordered_groups;
  uint32_t lowest = UINT32_MAX;
  for (const Task* task : leased) lowest = std::min(lowest, task->priority);
  for (const Task* task : leased) {
    Require(!ordered || task->group.empty() || !IsGroupBusy(*task), "an ordered group does one task at a time",
            "a second task of group ", task->group, " is delivered");
  }
  for (const auto& [id, task] : tasks_) {
    if (!due_handled_ || outran || task.queue != queue || task.suspect || !IsDue(task)) continue;
    if (task.priority <= lowest || MustWaitForGroup(task)) continue;
    const auto may_pass = [&, &waiting = task](const Task* one) {
      return one->priority >= waiting.priority || MayPassForRate(*one, waiting);
    };
    if (std::ranges::all_of(leased, may_pass)) continue;
    Require(false, "higher priorities are delivered first", "task ", id, " with priority ", task.priority,
            " is passed over for ", leased.size(), " tasks, the lowest with priority ", lowest);
  }
}

}  // namespace fila::sim
