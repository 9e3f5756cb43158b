#include "client/cli/cluster/snapshot_sources.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/cluster/sides.h"
#include "client/cpp/cluster/ask_servers.h"
#include "client/cpp/cluster/node_ranking.h"

namespace fila::cli {
namespace {

using client::ServerStatus;

// The nodes that have a log, the newest first. Waits for all, because the slowest may have the newest log.
absl::StatusOr<std::vector<std::string>> LocalSources(const Common& common) {
  std::vector<ServerStatus> nodes;
  std::vector<std::string> addresses;
  absl::Status failure;
  for (absl::StatusOr<ServerStatus>& node : AskEach(common, common.servers)) {
    failure.Update(node.status());
    if (!node.ok()) continue;
    addresses.push_back(node->address);
    nodes.push_back(*std::move(node));
  }
  if (nodes.empty()) return failure;
  const std::vector<Side> sides = GroupByHistory(std::move(nodes));
  if (sides.empty()) return HasNoLog(absl::StrJoin(addresses, ", "));
  if (sides.size() > 1) {
    const ServerStatus& one = sides[0].nodes.front();
    const ServerStatus& other = sides[1].nodes.front();
    const bool same_cluster = one.status.cluster_id() == other.status.cluster_id();
    return absl::FailedPreconditionError(
        absl::StrCat(one.address, " and ", other.address,
                     same_cluster ? " may have different histories" : " belong to different clusters",
                     ", so nothing was saved. Name the node to save with --server; `fila status` shows the sides"));
  }
  addresses.clear();
  for (const ServerStatus& node : sides.front().nodes) addresses.push_back(node.address);
  return addresses;
}

}  // namespace

absl::StatusOr<SnapshotSources> SnapshotSources::Find(const Common& common, const v1::CreateSnapshotRequest& request) {
  if (common.servers.size() == 1) return SnapshotSources(common, common.servers);
  if (request.local()) {
    absl::StatusOr<std::vector<std::string>> addresses = LocalSources(common);
    if (!addresses.ok()) return addresses.status();
    return SnapshotSources(common, *std::move(addresses));
  }
  if (absl::Status one = CheckOneSideServes(common); !one.ok()) return one;
  absl::StatusOr<ServerStatus> best = client::AskMostCredible(OptionsOf(common));
  if (!best.ok()) return best.status();
  SnapshotSources sources(common, common.servers);
  std::stable_partition(sources.addresses_.begin(), sources.addresses_.end(),
                        [&](const std::string& one) { return one == best->address; });
  sources.cluster_ = std::move(best->status);
  return sources;
}

bool SnapshotSources::Confirm(const std::string& address) const {
  if (!cluster_.has_value() || address == addresses_.front()) return true;
  const absl::StatusOr<ServerStatus> node = AskEach(*common_, {address}).front();
  return node.ok() && node->status.cluster_id() == cluster_->cluster_id() &&
         !client::Overrules(*cluster_, node->status);
}

absl::Status HasNoLog(const std::string& source) {
  return absl::FailedPreconditionError(
      absl::StrCat("there is no log at ", source, ", so nothing was saved. Ask a node that still has its data"));
}

}  // namespace fila::cli
