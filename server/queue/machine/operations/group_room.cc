#include "server/queue/machine/operations/group_room.h"

#include <algorithm>
#include <utility>

namespace fila::queue {

bool GroupRoom::Add(const CachedQueue& queue, const TaskToAddView& task, GroupLoad* load) {
  return !MayLimit(queue) || Grow(queue, task.group, load);
}

bool GroupRoom::Replace(const CachedQueue& queue, const TaskToAddView& task, GroupLoad* load) {
  if (!MayLimit(queue)) return true;
  const auto [waiting, is_first] = load->waiting.try_emplace(task.replace_key);
  if (is_first) waiting->second = GroupOfWaiting(queue, task.replace_key);
  const std::optional<std::string> replaced = std::exchange(waiting->second, std::string(task.group));
  if (replaced.has_value()) --load->groups[*replaced].tasks;
  return Grow(queue, task.group, load);
}

bool GroupRoom::Revive(const CachedQueue& queue, const TaskToAddView& task, const TaskRow& row, GroupLoad* load) {
  if (!MayLimit(queue)) return true;
  // It can outrun the task that waits with its key, so a later one must not count on replacing that.
  if (!task.replace_key.empty()) load->waiting[task.replace_key].reset();
  return Grow(queue, GroupOf(row), load);
}

void GroupRoom::Finish(const CachedQueue& queue, const TaskRow& row, GroupLoad* load) {
  if (MayLimit(queue) && row.state != TaskState::kDead) --load->groups[GroupOf(row)].tasks;
}

bool GroupRoom::MayLimit(const CachedQueue& queue) const {
  return (queue.settings.max_tasks_per_group() != 0 || queue.row.had_quotas) &&
         entry_.version >= kApplyVersionOfFullGroups;
}

bool GroupRoom::Grow(const CachedQueue& queue, std::string_view group, GroupLoad* load) {
  if (group.empty()) return true;
  GroupLoad::Group& own = load->groups[std::string(group)];
  if (++own.tasks <= 0) return true;
  if (!own.room.has_value()) own.room = RoomIn(queue, group);
  return std::cmp_less_equal(own.tasks, *own.room);
}

uint64_t GroupRoom::RoomIn(const CachedQueue& queue, std::string_view group) {
  const storage::v1::GroupSettings own = rules_.ReadGroup(queue, group).settings;
  const uint64_t limit = own.has_max_tasks() ? own.max_tasks() : queue.settings.max_tasks_per_group();
  if (limit == 0) return UINT64_MAX;
  if (queue.row.lanes == 0) return limit;
  uint64_t tasks = 0;
  for (const uint32_t number : lane_index_.OfGroup(queue.row.lanes, group)) {
    const LaneRow lane = rules_.ReadLane(number, &lane_bytes_);
    tasks += lane.tasks - lane.dead;
  }
  return limit - std::min(limit, tasks);
}

std::string GroupRoom::GroupOf(const TaskRow& row) {
  return std::string(row.lane == 0 ? std::string_view() : rules_.ReadLane(row.lane, &lane_bytes_).group);
}

// A dead letter has no place that it could leave to another task.
std::optional<std::string> GroupRoom::GroupOfWaiting(const CachedQueue& queue, std::string_view key) {
  std::string task_id;
  TaskRow row;
  if (!keys_.FindWaiting(queue, key, &task_id, &row) || row.state == TaskState::kDead) return std::nullopt;
  return GroupOf(row);
}

}  // namespace fila::queue
