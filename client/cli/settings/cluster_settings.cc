#include "client/cli/settings/cluster_settings.h"

#include <algorithm>

#include "client/cli/base/command.h"
#include "client/cli/settings/keys.h"
#include "fila/pages.h"

namespace fila::cli {

absl::StatusOr<ClusterQueues> ReadAllQueues(client::Client& client) {
  ClusterQueues all;
  for (const auto& page : client::Pages(client, &client::Client::ListQueues)) {
    if (!page.ok()) return page.status();
    all.defaults = page->default_settings();
    for (const v1::QueueSummary& queue : page->queues()) {
      if (!queue.temporary()) all.queues[queue.queue()] = {queue.settings(), queue.kept_bytes()};
    }
  }
  return all;
}

absl::StatusOr<std::map<std::string, v1::GroupSettings>> ReadOwnGroupSettings(client::Client& client,
                                                                              const std::string& queue) {
  std::map<std::string, v1::GroupSettings> all;
  v1::ListGroupsRequest request;
  request.set_queue(queue);
  request.set_max_groups(kPageSize);
  request.set_only_restricted(true);
  request.set_by_name(true);
  for (const auto& page : client::Pages(client, &client::Client::ListGroups, request)) {
    if (absl::IsNotFound(page.status())) break;
    if (!page.ok()) return page.status();
    for (const v1::GroupSummary& group : page->groups()) {
      const auto is_set = [&group](const SettingKey& key) { return !ValueOfKey(key, group.settings()).empty(); };
      if (std::ranges::any_of(KeysOf(group.settings()), is_set)) all[group.group()] = group.settings();
    }
  }
  return all;
}

absl::StatusOr<std::map<std::string, v1::Schedule>> ReadAllSchedules(client::Client& client) {
  std::map<std::string, v1::Schedule> all;
  for (const auto& page : client::Pages(client, &client::Client::ListSchedules)) {
    if (!page.ok()) return page.status();
    for (const v1::ListedSchedule& listed : page->schedules()) all[listed.schedule().name()] = listed.schedule();
  }
  return all;
}

std::string TableOfQueue(const std::string& queue) { return "queues." + TomlKey(queue); }

std::string TableOfGroup(const std::string& queue, const std::string& group) {
  return TableOfQueue(queue) + ".groups." + TomlKey(group);
}

std::string TableOfSchedule(const std::string& schedule) { return "schedules." + TomlKey(schedule); }

}  // namespace fila::cli
