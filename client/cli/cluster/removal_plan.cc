#include "client/cli/cluster/removal_plan.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "client/cli/cluster/nodes.h"
#include "client/cpp/cluster/survey.h"
#include "common/cluster/fitness.h"
#include "common/text/plural.h"

namespace fila::cli {

RemovalPlan PlanRemoval(const v1::GetClusterStatusResponse& cluster, const std::vector<uint32_t>& nodes) {
  std::vector<uint32_t> voters = VoterIds(cluster);
  if (std::ranges::all_of(voters, [&nodes](uint32_t id) { return std::ranges::count(nodes, id) > 0; })) {
    return {.problem = "no voter would be left. To move the cluster to other nodes, add those first", .hopeless = true};
  }
  if (cluster.leader_id() == 0) {
    return {.problem = absl::StrCat("there is no leader, and a removal needs a majority of ", NameNodes(voters),
                                    client::WarningsAboutPeers(cluster),
                                    ". Start those that are down; `fila status` says what to do if they are lost")};
  }
  const uint64_t index = IndexToHave(cluster);
  RemovalPlan plan{.order = nodes};
  std::ranges::stable_sort(plan.order, {}, [&](uint32_t id) {
    const v1::Member& node = NodeIn(cluster, id);
    return std::tuple(CountsInQuorums(node), WhyUnfit(node, index).empty(), id == cluster.leader_id());
  });
  std::vector<uint32_t> removed;
  for (const uint32_t id : plan.order) {
    if (std::erase(voters, id) == 0) continue;
    removed.push_back(id);
    std::vector<uint32_t> broken;
    std::string reasons;
    for (const uint32_t other : voters) {
      v1::Member voter = NodeIn(cluster, other);
      // The status shows only the links of the node that has answered.
      if (std::ranges::count(removed, cluster.node_id()) > 0) voter.clear_relay_id();
      const std::string why = WhyUnfit(voter, index, &NodeIn(cluster, id));
      if (why.empty()) continue;
      broken.push_back(other);
      absl::StrAppend(&reasons, "; node ", other, ": ", why);
    }
    const size_t working = voters.size() - broken.size();
    if (working > voters.size() / 2) continue;
    return {.problem = absl::StrCat(
                "without ", NameNodes(removed), ", only ", working, " of ", NumberOf(voters.size(), "voter"),
                " would work, which is no majority. First bring back or remove ", NameNodes(broken), reasons)};
  }
  return plan;
}

}  // namespace fila::cli
