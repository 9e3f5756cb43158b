#include "server/queue/views/group_views.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/queue/apply_version.h"
#include "server/queue/views/delivery_view.h"
#include "server/queue/views/wait_causes.h"

namespace fila::queue {
namespace {

using LanesByGroup = std::map<std::string, std::vector<uint32_t>>;

// Lanes are sorted by priority first. The first groups of the queue are among the first ones of each priority.
LanesByGroup FindGroupLanes(const Table& table, const QueueRow& queue, std::string_view from, size_t groups_max) {
  LanesByGroup groups;
  std::string first;
  std::string end;
  for (uint32_t priority = 0; priority <= kPriorityMax && queue.lanes != 0; ++priority) {
    const size_t name_at = LaneNameKey(queue.lanes, priority + 1, "", &end).size();
    size_t left = groups_max;
    table.Scan(LaneNameKey(queue.lanes, priority, from, &first), end, [&](auto key, auto value) {
      if (key.size() == name_at) return true;  // tasks with only a priority
      groups[std::string(key.substr(name_at))].push_back(RowReader(value).BigEndian32());
      return --left > 0;
    });
  }
  if (queue.groups == 0) return groups;
  const size_t name_at = NameKey(RowKind::kGroup, queue.number + 1, "", &end).size();
  table.Scan(NameKey(RowKind::kGroup, queue.number, from, &first), end, [&](auto key, auto) {
    groups.try_emplace(std::string(key.substr(name_at)));
    return --groups_max > 0;
  });
  return groups;
}

bool KnowsFailuresOfGroups(const MetaRow& meta, std::string_view queue) {
  if (meta.kept_version < kApplyVersionOfGroupFailures) return false;
  return !meta.failure_review.has_value() || queue < meta.failure_review->queue;
}

void AddGroupTo(storage::v1::GroupPage* page, DeliveryView* view, const std::string& name,
                const std::vector<uint32_t>& lanes) {
  DeliveryRules& rules = view->rules();
  const GroupRow row = rules.ReadGroup(view->queue(), name);
  if (lanes.empty() && !row.has_settings() && row.snoozed_until_us == 0) return;
  storage::v1::GroupCounts* group = page->add_groups();
  group->set_group(name);
  if (row.has_settings()) *group->mutable_settings() = row.settings;
  for (const storage::v1::Hold& hold : HoldsOfGroup(view, row)) *group->add_holds() = hold;
  std::string bytes;
  uint64_t places = 0;
  const bool counted = KnowsFailuresOfGroups(view->meta(), view->queue().name);
  if (counted) {
    group->set_retrying(0);
    group->set_dead(0);
  }
  for (const uint32_t number : lanes) {
    const LaneRow lane = rules.ReadLane(number, &bytes);
    group->set_tasks(group->tasks() + lane.tasks);
    group->set_ready(group->ready() + lane.ready + lane.suspects);
    group->set_in_progress(group->in_progress() + lane.busy - lane.suspects);
    if (counted) {
      group->set_retrying(group->retrying() + lane.retrying);
      group->set_dead(group->dead() + lane.dead);
    }
    places += view->lease_index().LeasedIn(number);
  }
  const uint32_t limit = places == 0 ? 0 : rules.GroupLimit(view->queue(), name);
  if (limit == 0 || places < limit) return;
  storage::v1::Hold* hold = group->add_holds();
  hold->set_kind(storage::v1::Hold::KIND_GROUP_LIMIT);
  hold->set_value(limit);
  hold->set_holder_count(places);
}

}  // namespace

std::optional<storage::v1::GroupPage> ReadGroups(const Table& table, const LeaseIndex& lease_index,
                                                 std::string_view queue, std::string_view from) {
  DeliveryView view(table, lease_index, queue);
  if (!view.has_queue()) return std::nullopt;
  storage::v1::GroupPage page;
  page.set_index(view.meta().applied.index);
  size_t seen = 0;
  for (const auto& [name, lanes] : FindGroupLanes(table, view.queue().row, from, kGroupsPerPage + 1)) {
    if (seen++ == kGroupsPerPage) {
      page.set_next(name);
      break;
    }
    AddGroupTo(&page, &view, name, lanes);
  }
  return page;
}

}  // namespace fila::queue
