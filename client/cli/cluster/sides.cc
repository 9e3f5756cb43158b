#include "client/cli/cluster/sides.h"

#include <algorithm>
#include <future>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/output.h"
#include "client/cli/base/table.h"
#include "client/cli/cluster/data_verdict.h"
#include "client/cli/cluster/nodes.h"
#include "common/cluster/lineage.h"
#include "common/cluster/save_first.h"
#include "common/proto/proto_time.h"
#include "fila/pages.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

using client::ServerStatus;
using NodeStatus = v1::GetClusterStatusResponse;

constexpr absl::Duration kSurveyTimeout = absl::Seconds(1);
constexpr uint32_t kQueuesPerCount = 1000;

const v1::Member& SelfIn(const NodeStatus& status) { return NodeIn(status, status.node_id()); }

// A log that lacks committed entries ranks lower, whatever its epoch. `committed` is the highest index that any node
// reports.
auto LogRankOf(const NodeStatus& status, uint64_t committed) {
  const std::optional<Lineage> lineage = DecodeLineage(status.lineage());
  const Epoch epoch = lineage ? lineage->accepted : Epoch{};
  const uint64_t last_index = SelfIn(status).prepared_index();
  return std::tuple(std::min(last_index, committed), epoch.round, last_index, -int64_t{status.node_id()});
}

void SortNewestFirst(std::vector<ServerStatus>& nodes) {
  uint64_t committed = 0;
  for (const ServerStatus& node : nodes) committed = std::max<uint64_t>(committed, node.status.commit_index());
  std::ranges::stable_sort(nodes, std::greater(),
                           [committed](const ServerStatus& node) { return LogRankOf(node.status, committed); });
}

bool AreOnTwoSides(const NodeStatus& one, const NodeStatus& other) {
  if (one.cluster_id() != other.cluster_id() || one.set_aside() != other.set_aside()) return true;
  if (NodeIn(one, other.node_id()).other_history() || NodeIn(other, one.node_id()).other_history()) return true;
  const std::optional<Lineage> ours = DecodeLineage(one.lineage());
  const std::optional<Lineage> theirs = DecodeLineage(other.lineage());
  const Kinship kinship = ours && theirs ? Compare(*ours, *theirs) : Kinship::kUnknown;
  if (kinship != Kinship::kUnknown) return kinship == Kinship::kTwoHistories;
  // Usually one of them is only far behind. But an older copy that no leader has checked may have tasks of its own.
  const auto is_unchecked = [](const NodeStatus& node) {
    if (node.leader_id() != 0) return node.members_size() == 1;
    return SelfIn(node).data_verdict() == v1::DATA_VERDICT_OLDER_COPY;
  };
  const bool same_leader =
      one.leader_id() != 0 && one.epoch() == other.epoch() && one.configuration_index() == other.configuration_index();
  return !same_leader && one.node_id() != other.node_id() && (is_unchecked(one) || is_unchecked(other));
}

// An operator saves only the first node of a side. So once there is a choice, a log with entries in doubt that another
// lacks can't share its side.
bool NeedSavingApart(const NodeStatus& one, const NodeStatus& other) {
  if (AreOnTwoSides(one, other)) return true;
  const std::optional<Lineage> ours = DecodeLineage(one.lineage());
  const std::optional<Lineage> theirs = DecodeLineage(other.lineage());
  if (!ours || !theirs || (one.leader_id() != 0 && other.leader_id() != 0)) return false;
  return Compare(*ours, *theirs) == Kinship::kOneHistory && NeitherCovers(*ours, *theirs);
}

std::vector<Side> Partition(const std::vector<ServerStatus>& nodes,
                            bool (*apart)(const NodeStatus&, const NodeStatus&)) {
  std::vector<Side> sides;
  for (const ServerStatus& node : nodes) {
    const auto differs = [&](const ServerStatus& other) { return apart(node.status, other.status); };
    const auto side =
        std::ranges::find_if(sides, [&](const Side& one) { return std::ranges::none_of(one.nodes, differs); });
    (side == sides.end() ? sides.emplace_back() : *side).nodes.push_back(node);
  }
  return sides;
}

Common Briefly(Common common) {
  common.timeout = std::min(common.timeout, kSurveyTimeout);
  return common;
}

bool LeavesDoubt(const Common& common, const NodeStatus& seen) {
  const auto is_odd = [](const v1::Member& node) { return !node.condition().empty(); };
  return seen.leader_id() == 0 || std::cmp_greater(common.servers.size(), seen.members_size()) ||
         std::ranges::any_of(AllNodes(seen), is_odd);
}

// The nodes that matter to the one that answered, besides itself.
std::vector<v1::Member> OthersIn(const NodeStatus& seen) {
  std::vector<v1::Member> others = AllNodes(seen);
  std::erase_if(others, [&seen](const v1::Member& node) {
    const bool matters = node.reachable() || NeedsChoice(node) ||
                         (node.membership() == v1::MEMBERSHIP_VOTER && !node.condition().empty());
    return node.node_id() == seen.node_id() || !matters;
  });
  return others;
}

std::vector<ServerStatus> Survey(const Common& common, const NodeStatus& seen) {
  std::vector<std::string> addresses = common.servers;
  for (const v1::Member& node : OthersIn(seen)) {
    const std::string& address = AddressOf(node);
    const bool is_new = client::CheckAddress(address).ok() && std::ranges::count(addresses, address) == 0;
    if (is_new && common.via == client::Via::kLeader) addresses.push_back(address);
  }
  std::vector<ServerStatus> nodes;
  for (absl::StatusOr<ServerStatus>& answer : AskEach(common, addresses)) {
    if (!answer.ok()) continue;
    // From here, an advertised address can lead to a stranger.
    const v1::Member& listed = NodeIn(seen, answer->status.node_id());
    const bool fits = AddressOf(listed) == answer->address &&
                      (answer->status.cluster_id() == seen.cluster_id() || !listed.reachable());
    if (fits || std::ranges::count(common.servers, answer->address) > 0) nodes.push_back(*std::move(answer));
  }
  return nodes;
}

void CountTasksOf(const Common& common, Side& side) {
  const ServerStatus& node = side.nodes.front();
  client::Client client({.servers = {node.address}, .timeout = common.timeout, .security = common.security});
  v1::ListQueuesRequest request;
  request.set_page_size(kQueuesPerCount);
  uint64_t tasks = 0;
  for (const auto& page : client::Pages(client, &client::Client::ListLocalQueues, request)) {
    if (!page.ok()) return;
    for (const v1::QueueSummary& queue : page->queues()) tasks += TasksOf(queue);
    side.tasks_exact = page->index() >= SelfIn(node.status).prepared_index();
  }
  side.tasks = tasks;
}

std::set<uint32_t> IdsOn(const Side& side) {
  std::set<uint32_t> ids;
  for (const ServerStatus& node : side.nodes) ids.insert(node.status.node_id());
  return ids;
}

std::string StateOfSide(const Side& side) {
  const NodeStatus& newest = side.nodes.front().status;
  if (newest.cluster_id().empty()) return "not reached";
  if (std::ranges::any_of(side.nodes, [](const ServerStatus& node) { return node.status.leader_id() != 0; }))
    return "serves";
  return newest.set_aside() ? "set aside" : "no leader";
}

// Empty if it is unknown.
std::string LastWriteOf(const Side& side) {
  const NodeStatus& newest = side.nodes.front().status;
  if (!newest.has_last_write_time()) return "";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", FromProto(newest.last_write_time()), absl::UTCTimeZone());
}

std::string FootnotesOf(const std::vector<Side>& sides) {
  const auto is_inexact = [](const Side& side) { return side.tasks && !side.tasks_exact; };
  if (std::ranges::none_of(sides, is_inexact)) return "";
  return "* without the last log entries, which can hold many tasks; step 1 counts all\n";
}

}  // namespace

std::vector<absl::StatusOr<ServerStatus>> AskEach(const Common& common, const std::vector<std::string>& addresses) {
  const auto ask = [&common](const std::string& address) {
    return client::AskMostCredible({.servers = {address}, .timeout = common.timeout, .security = common.security});
  };
  std::vector<std::future<absl::StatusOr<ServerStatus>>> asked;
  asked.reserve(addresses.size());
  for (const std::string& address : addresses) asked.push_back(std::async(std::launch::async, ask, address));
  std::vector<absl::StatusOr<ServerStatus>> answers;
  answers.reserve(asked.size());
  for (auto& answer : asked) answers.push_back(answer.get());
  return answers;
}

std::vector<Side> GroupByHistory(std::vector<ServerStatus> nodes) {
  std::erase_if(nodes, [](const ServerStatus& node) { return SelfIn(node.status).prepared_index() == 0; });
  // A short log can fit several sides, so it must not be the first of one.
  SortNewestFirst(nodes);
  std::vector<Side> sides = Partition(nodes, AreOnTwoSides);
  if (sides.size() > 1) sides = Partition(nodes, NeedSavingApart);
  for (Side& side : sides) SortNewestFirst(side.nodes);
  std::ranges::stable_sort(sides, {}, IdsOn);
  return sides;
}

std::vector<Side> FindSides(const Common& common, const NodeStatus& seen) {
  if (!LeavesDoubt(common, seen)) return {};
  const std::vector<ServerStatus> nodes = Survey(Briefly(common), seen);
  std::vector<Side> sides = GroupByHistory(nodes);
  const size_t reached = sides.size();
  for (const v1::Member& node : OthersIn(seen)) {
    const auto is_it = [&node](const ServerStatus& one) { return one.status.node_id() == node.node_id(); };
    if (!NeedsChoice(node) || std::ranges::any_of(nodes, is_it)) continue;
    sides.resize(reached + 1);
    ServerStatus& unreached = sides.back().nodes.emplace_back();
    unreached.address = AddressOf(node);
    unreached.status.set_node_id(node.node_id());
  }
  if (sides.size() < 2) return {};
  for (size_t i = 0; i < reached; ++i) CountTasksOf(common, sides[i]);
  return sides;
}

absl::Status CheckOneSideServes(const Common& common) {
  if (common.servers.size() < 2) return absl::OkStatus();
  std::vector<ServerStatus> led;
  for (absl::StatusOr<ServerStatus>& node : AskEach(Briefly(common), common.servers)) {
    if (node.ok() && node->status.leader_id() != 0 && !node->status.set_aside()) led.push_back(*std::move(node));
  }
  const std::vector<Side> sides = GroupByHistory(std::move(led));
  if (sides.size() < 2) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      sides[0].nodes.front().address, " and ", sides[1].nodes.front().address, " both serve, but with different data, ",
      "so nothing was done. `fila status` shows the sides. To act on one, give only its addresses with --server"));
}

std::string DescribeSides(const std::vector<Side>& sides) {
  std::vector<std::vector<std::string>> rows = {{"nodes", "state", "tasks", "last write", "address"}};
  for (const Side& side : sides) {
    const ServerStatus& newest = side.nodes.front();
    const std::string last_write = LastWriteOf(side);
    rows.push_back({absl::StrJoin(IdsOn(side), ", "),
                    StateOfSide(side) + (newest.status.restored() ? ", restored" : ""),
                    side.tasks ? absl::StrCat(*side.tasks, side.tasks_exact ? "" : "*") : "?",
                    last_write.empty() ? "-" : last_write, Escape(newest.address)});
  }
  return absl::StrCat("\nThere are ", sides.size(), " sides, and each may have tasks that are on no other:\n",
                      Table(std::move(rows)), FootnotesOf(sides),
                      "Choose the one that goes on. If a node has the wrong disk, put its own back.\n"
                      "To give up a side, stop its clients, and then:\n"
                      "1. Save its tasks: `fila cluster snapshot --local --server ADDRESS FILE`.\n"
                      "2. Stop all its nodes, and move their data directories away.\n"
                      "3. Start those that you need, with all `peers`, and follow their `fila status`.\n"
                      "4. ",
                      kPutBack, ".\n");
}

nlohmann::ordered_json SidesToJson(const std::vector<Side>& sides) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const Side& side : sides) {
    const ServerStatus& newest = side.nodes.front();
    nlohmann::ordered_json json = {{"nodes", IdsOn(side)},
                                   {"state", StateOfSide(side)},
                                   {"restored", newest.status.restored()},
                                   {"address", newest.address}};
    if (side.tasks) json.update({{"tasks", *side.tasks}, {"tasks_exact", side.tasks_exact}});
    if (newest.status.has_last_write_time()) json["last_write_time"] = LastWriteOf(side);
    list.push_back(std::move(json));
  }
  return list;
}

}  // namespace fila::cli
