#include "server/queue/group_views.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/queue/lookup.h"
#include "server/queue/views.h"

namespace fila::queue {
namespace {

using LanesByGroup = std::map<std::string, std::vector<uint32_t>>;

// Lanes are sorted by priority first. The first groups of the queue are among the first ones of each priority.
LanesByGroup FindGroupLanes(const Table& table, const QueueRow& queue, std::string_view from, size_t groups_max) {
  LanesByGroup groups;
  std::string first;
  std::string end;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    const size_t name_at = LaneNameKey(queue.lanes, priority + 1, "", &end).size();
    size_t left = groups_max;
    table.Scan(LaneNameKey(queue.lanes, priority, from, &first), end, [&](auto key, auto value) {
      if (key.size() == name_at) return true;  // tasks with only a priority
      groups[std::string(key.substr(name_at))].push_back(RowReader(value).BigEndian32());
      return --left > 0;
    });
  }
  return groups;
}

}  // namespace

std::optional<storage::v1::GroupPage> ReadGroups(const Table& table, std::string_view queue, std::string_view from) {
  const std::optional<QueueRow> row = FindQueue(table, queue);
  if (!row.has_value()) return std::nullopt;
  storage::v1::GroupPage page;
  page.set_index(ReadApplied(table).index);
  if (row->lanes == 0) return page;
  std::string key;
  std::string bytes;
  for (const auto& [name, lanes] : FindGroupLanes(table, *row, from, kGroupsPerPage + 1)) {
    if (static_cast<size_t>(page.groups_size()) == kGroupsPerPage) {
      page.set_next(name);
      break;
    }
    storage::v1::GroupCounts* group = page.add_groups();
    group->set_group(name);
    for (const uint32_t number : lanes) {
      if (!table.Get(NumberKey(RowKind::kLane, number, &key), &bytes)) continue;
      const LaneRow lane = DecodeLane(bytes);
      group->set_tasks(group->tasks() + lane.tasks);
      group->set_ready(group->ready() + lane.ready + lane.suspects);
      group->set_in_progress(group->in_progress() + lane.busy - lane.suspects);
    }
  }
  return page;
}

}  // namespace fila::queue
