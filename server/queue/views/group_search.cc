#include "server/queue/views/group_search.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/queue/rows/lookup.h"
#include "server/queue/views/delivery_view.h"
#include "server/queue/views/failed_tasks.h"
#include "server/queue/views/task_details.h"

namespace fila::queue {
namespace {

constexpr size_t kSampledTasksMax = 50;
// Of each sample. The lanes of a group can take 20 reads.
constexpr size_t kSuggestedGroupsMax = 5;
constexpr size_t kGroupRowsSeenMax = 100;

// One read, which is all that most queues need.
bool HasHadLanes(const Table& table, std::string_view queue) {
  const std::optional<QueueRow> row = FindQueue(table, queue);
  return row.has_value() && row->lanes != 0;
}

// The groups that are most frequent among some evenly spaced ones of these tasks.
std::vector<std::string> SuggestGroups(const DeliveryView& view, const std::vector<PlacedTask>& tasks) {
  std::map<std::string, size_t> hits;
  std::string key;
  std::string bytes;
  std::string lane_bytes;
  const size_t sampled = std::min(tasks.size(), kSampledTasksMax);
  for (size_t i = 0; i < sampled; ++i) {
    TaskRow row;
    const std::string& task_id = tasks[i * tasks.size() / sampled].task_id;
    if (!FindTask(view.table(), view.queue().row, task_id, &key, &bytes, &row)) continue;
    if (row.state == TaskState::kEnded) continue;  // purged
    const LaneRow lane = LaneOf(view.table(), row, &lane_bytes);
    if (!lane.group.empty()) ++hits[std::string(lane.group)];
  }
  std::vector<std::string> groups;
  groups.reserve(hits.size());
  for (const auto& [group, count] : hits) groups.push_back(group);
  std::ranges::stable_sort(groups, std::greater(), [&](const std::string& group) { return hits.at(group); });
  groups.resize(std::min(groups.size(), kSuggestedGroupsMax));
  return groups;
}

// Has only the counts of tasks, retries and dead letters.
LaneRow SumOfLanes(DeliveryView* view, std::string_view group) {
  LaneRow sum;
  std::string bytes;
  for (const uint32_t number : view->lanes().OfGroup(view->queue().row.lanes, group)) {
    const LaneRow lane = view->rules().ReadLane(number, &bytes);
    sum.tasks += lane.tasks;
    sum.retrying += lane.retrying;
    sum.dead += lane.dead;
  }
  return sum;
}

std::vector<std::string> GroupsWithOwnTaskLimit(const DeliveryView& view) {
  std::vector<std::string> groups;
  const QueueRow& queue = view.queue().row;
  if (queue.groups == 0) return groups;
  std::string first;
  std::string end;
  const size_t name_at = NameKey(RowKind::kGroup, queue.number + 1, "", &end).size();
  size_t seen = 0;
  view.table().Scan(NameKey(RowKind::kGroup, queue.number, "", &first), end, [&](auto key, auto value) {
    if (DecodeGroup(value).settings.max_tasks() != 0) groups.emplace_back(key.substr(name_at));
    return ++seen < kGroupRowsSeenMax;
  });
  return groups;
}

}  // namespace

std::optional<FailingGroup> FindFailingGroup(const Table& table, const LeaseIndex& lease_index,
                                             std::string_view queue) {
  if (!HasHadLanes(table, queue)) return std::nullopt;
  DeliveryView view(table, lease_index, queue);
  storage::v1::TaskQuery retries;
  retries.set_queue(std::string(queue));
  retries.set_newest_first(true);
  retries.set_max_tasks(kTasksReadMax);
  storage::v1::TaskQuery dead = retries;
  retries.set_retrying(true);
  dead.add_states(storage::v1::TASK_STATE_DEAD);
  FailingGroup worst;
  for (const storage::v1::TaskQuery* query : {&retries, &dead}) {
    const std::optional<PlacedTasks> failed = FindFailed(view.table(), view.queue().row, *query);
    if (!failed.has_value()) continue;
    for (std::string& group : SuggestGroups(view, failed->tasks)) {
      const LaneRow sum = SumOfLanes(&view, group);
      if (sum.retrying + sum.dead > worst.tasks()) worst = {std::move(group), sum.retrying, sum.dead};
    }
  }
  return worst;
}

std::optional<FullGroup> FindFullGroup(const Table& table, const LeaseIndex& lease_index, std::string_view queue) {
  if (!HasHadLanes(table, queue)) return std::nullopt;
  DeliveryView view(table, lease_index, queue);
  const QueueRow& row = view.queue().row;
  if (row.groups == 0 && view.queue().settings.max_tasks_per_group() == 0) return std::nullopt;
  // Groups share the workers, so the oldest tasks are those of the longest backlog.
  const PlaceRange range = {.from = std::max(row.oldest, row.removed_below), .to = kNoSequence, .line_to = 0};
  std::vector<std::string> groups =
      SuggestGroups(view, FindPlaced(view.table(), row.number, range, kSampledTasksMax).tasks);
  for (std::string& group : GroupsWithOwnTaskLimit(view)) groups.push_back(std::move(group));
  for (std::string& group : groups) {
    const storage::v1::GroupSettings own = view.rules().ReadGroup(view.queue(), group).settings;
    const uint64_t limit = own.has_max_tasks() ? own.max_tasks() : view.queue().settings.max_tasks_per_group();
    if (limit == 0) continue;
    const LaneRow sum = SumOfLanes(&view, group);
    const uint64_t tasks = sum.tasks - sum.dead;
    if (tasks >= limit - limit / 10) return FullGroup{std::move(group), tasks, limit};
  }
  return FullGroup();
}

}  // namespace fila::queue
