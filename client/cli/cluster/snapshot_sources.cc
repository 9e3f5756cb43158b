#include "client/cli/cluster/snapshot_sources.h"

#include <algorithm>
#include <future>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/ask_servers.h"
#include "client/cli/cluster/nodes.h"
#include "client/credence.h"
#include "common/ids.h"

namespace fila::cli {
namespace {

using client::ServerStatus;

uint64_t LastIndexOf(const ServerStatus& node) { return NodeIn(node.status, node.status.node_id()).prepared_index(); }

absl::StatusOr<ServerStatus> AskOne(const Common& common, const std::string& address) {
  return client::AskMostCredible({.servers = {address}, .timeout = common.timeout, .security = common.security});
}

// Waits for all nodes, because the slowest may have the newest log.
absl::StatusOr<std::vector<ServerStatus>> NodesWithLogs(const Common& common) {
  std::vector<std::future<absl::StatusOr<ServerStatus>>> asked;
  for (const std::string& server : common.servers) {
    asked.push_back(std::async(std::launch::async, AskOne, std::cref(common), server));
  }
  std::vector<ServerStatus> nodes;
  std::vector<std::string> empty;
  absl::Status failure;
  for (auto& answer : asked) {
    absl::StatusOr<ServerStatus> node = answer.get();
    if (!node.ok()) {
      failure = node.status();
    } else if (LastIndexOf(*node) == 0) {
      empty.push_back(node->address);
    } else {
      nodes.push_back(*std::move(node));
    }
  }
  if (!nodes.empty()) return nodes;
  return empty.empty() ? failure : HasNoLog(absl::StrJoin(empty, ", "));
}

// The nodes that have a log of the cluster, the newest first.
absl::StatusOr<std::vector<std::string>> LocalSources(const Common& common) {
  const absl::StatusOr<std::vector<ServerStatus>> all = NodesWithLogs(common);
  if (!all.ok()) return all.status();
  std::vector<ServerStatus> nodes;
  uint64_t committed = 0;
  for (const ServerStatus& node : *all) {
    // A survivor has no leader, so it must not lose against a cluster that has one.
    const bool stray = node.status.set_aside() || client::LeadsAlone(node.status);
    const auto overrules = [&](const ServerStatus& other) { return client::Overrules(other.status, node.status); };
    if (stray && std::ranges::any_of(*all, overrules)) continue;
    if (!nodes.empty() && nodes.front().status.cluster_id() != node.status.cluster_id()) {
      return absl::FailedPreconditionError(
          absl::StrCat(nodes.front().address, " and ", node.address,
                       " belong to different clusters, so nothing was saved. Name the node to save with --server"));
    }
    nodes.push_back(node);
    committed = std::max<uint64_t>(committed, node.status.commit_index());
  }
  if (nodes.empty()) return absl::FailedPreconditionError("the nodes disagree. Name the one to save with --server");
  // A wiped node can be in the newest epoch, and have only the beginning of the log.
  std::ranges::stable_sort(nodes, std::greater(), [committed](const ServerStatus& node) {
    const Epoch epoch = ParseEpoch(node.status.epoch()).value_or(Epoch{});
    return std::tuple(std::min(LastIndexOf(node), committed), epoch.round, LastIndexOf(node),
                      -int64_t{node.status.node_id()});
  });
  std::vector<std::string> addresses;
  for (const ServerStatus& node : nodes) addresses.push_back(node.address);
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
  const absl::StatusOr<ServerStatus> node = AskOne(*common_, address);
  return node.ok() && node->status.cluster_id() == cluster_->cluster_id() &&
         !client::Overrules(*cluster_, node->status);
}

absl::Status HasNoLog(const std::string& source) {
  return absl::FailedPreconditionError(
      absl::StrCat("there is no log at ", source, ", so nothing was saved. Ask a node that still has its data"));
}

}  // namespace fila::cli
