// The limit on the unfinished tasks of each group. It refuses only what would make a group larger.
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {

bool QueueOracle::IsGroupOverfull(const std::string& queue, const std::string& group, int64_t gain) const {
  const auto found = queues_.find(queue);
  if (found == queues_.end() || group.empty() || gain <= 0) return false;
  const storage::v1::GroupSettings& own = found->second.groups.Get(group).own;
  const uint64_t limit = own.has_max_tasks() ? own.max_tasks() : found->second.limits.max_tasks_per_group();
  if (limit == 0 || apply_version_ < queue::kApplyVersionOfFullGroups) return false;
  const int64_t unfinished = std::ranges::count_if(tasks_, [&](const auto& known) {
    const Task& task = known.second;
    return (task.state == Task::State::kReady || task.state == Task::State::kLeased) && task.queue == queue &&
           task.group == group;
  });
  return std::cmp_greater(unfinished + gain, limit);
}

bool QueueOracle::LacksRoomInGroup(const storage::v1::EnqueueCommand& command, int from, int to,
                                   GroupGains* gains) const {
  const std::string& queue = command.queue();
  std::set<std::string> ids;
  bool lacks = false;
  for (int i = from; i < to; ++i) {
    const storage::v1::TaskToAdd& added = command.tasks(i);
    const IdUse use = UseOf(queue, added, command.call());
    if (!use.runs_task() || !ids.insert(added.task_id()).second) continue;
    const bool redrives = use.kind == IdUse::Kind::kRedrive;
    const std::string& group = redrives ? use.first->group : added.group();
    if (const std::string key = ReplaceKeyOf(added); !key.empty()) {
      const Task* old = FindReplaceable(queue, key);
      const bool waits = old != nullptr && old->state != Task::State::kDead;
      std::string& replaced = gains->group_of_key.try_emplace({queue, key}, waits ? old->group : "").first->second;
      if (!redrives) --gains->tasks[{queue, replaced}];
      replaced = redrives ? "" : group;
    }
    lacks |= IsGroupOverfull(queue, group, ++gains->tasks[{queue, group}]);
  }
  return lacks;
}

bool QueueOracle::LacksRoomInGroup(const storage::v1::EnqueueCommand& command, int from, int to) const {
  GroupGains gains;
  return LacksRoomInGroup(command, from, to, &gains);
}

bool QueueOracle::LacksRoomInGroup(const storage::v1::CompleteCommand& command, const Task& finished) const {
  GroupGains gains;
  if (finished.state != Task::State::kDead) --gains.tasks[{finished.queue, finished.group}];
  return std::ranges::any_of(command.follow_ups(), [&](const storage::v1::EnqueueCommand& next) {
    return LacksRoomInGroup(next, 0, next.tasks_size(), &gains);
  });
}

}  // namespace fila::sim
