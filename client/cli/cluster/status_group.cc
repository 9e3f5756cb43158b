#include "client/cli/cluster/status_group.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "client/cli/base/json.h"
#include "client/cli/base/output.h"
#include "client/cli/base/table.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr uint32_t kQueuesOfGroupPerPage = 1000;

// Those with the most failed tasks first, then by name.
absl::StatusOr<v1::ListGroupsResponse> ReadQueuesOfGroup(client::Client& client, const std::string& group) {
  v1::ListGroupsRequest request;
  request.set_group(group);
  request.set_all_queues(true);
  request.set_by_name(true);
  request.set_max_groups(kQueuesOfGroupPerPage);
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);  // like the rest of `fila status`, it needs no leader
  v1::ListGroupsResponse all;
  for (const auto& page : client::Pages(client, &client::Client::ListGroups, std::move(request))) {
    if (!page.ok()) return page.status();
    all.mutable_groups()->MergeFrom(page->groups());
  }
  std::stable_sort(all.mutable_groups()->pointer_begin(), all.mutable_groups()->pointer_end(),
                   [](const v1::GroupSummary* a, const v1::GroupSummary* b) {
                     return a->retrying() + a->dead() > b->retrying() + b->dead();
                   });
  return all;
}

// Such as "pause, rate".
std::string KindsOfHolds(const v1::GroupSummary& part) {
  const auto append = [](std::string* to, const v1::WaitReason& reason) {
    *to += absl::AsciiStrToLower(absl::StrReplaceAll(v1::WaitKind_Name(reason.kind()), {{"WAIT_KIND_GROUP_", ""}}));
  };
  return part.waits_for().empty() ? "-" : absl::StrJoin(part.waits_for(), ", ", append);
}

}  // namespace

absl::StatusOr<std::string> DescribeGroupStatus(client::Client& client, const std::string& group, Format format) {
  const absl::StatusOr<v1::ListGroupsResponse> listed = ReadQueuesOfGroup(client, group);
  if (!listed.ok()) return listed.status();
  if (format == Format::kJson) return Print({{"group", group}, {"queues", ToJson(*listed)["groups"]}}) + "\n";
  const std::string heading = absl::StrCat("group \"", Escape(group), "\"");
  if (listed->groups().empty()) return heading + " has no tasks or settings in any queue\n";
  std::vector<std::vector<std::string>> rows = {
      {"queue", "tasks", "ready", "in progress", "retrying", "dead", "held by"}};
  bool failed = false;
  for (const v1::GroupSummary& part : listed->groups()) {
    const auto if_known = [&part](uint64_t tasks) { return part.has_retrying() ? absl::StrCat(tasks) : "?"; };
    rows.push_back({part.queue(), absl::StrCat(part.tasks()), absl::StrCat(part.ready()),
                    absl::StrCat(part.in_progress()), if_known(part.retrying()), if_known(part.dead()),
                    KindsOfHolds(part)});
    failed = failed || part.retrying() + part.dead() > 0;
  }
  return absl::StrCat(
      heading, "\n\n", SparseTable(std::move(rows), 1),
      failed ? absl::StrCat("\nto see why they failed: fila failures --group=", ShellWord(group), "\n") : "");
}

}  // namespace fila::cli
