#include "client/cli/cluster/removal_plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/cluster/nodes.h"
#include "client/survey.h"

namespace fila::cli {

RemovalPlan PlanRemoval(const v1::GetClusterStatusResponse& cluster, const std::vector<uint32_t>& nodes) {
  const auto works = [&cluster](uint32_t id) {
    const v1::Member& node = NodeIn(cluster, id);
    return node.reachable() && node.role() != v1::MEMBER_ROLE_BLANK && node.role() != v1::MEMBER_ROLE_UNSPECIFIED;
  };
  std::vector<uint32_t> voters = VoterIds(cluster);
  if (std::ranges::all_of(voters, [&nodes](uint32_t id) { return std::ranges::count(nodes, id) > 0; })) {
    return {.problem = "no voter would be left. To move the cluster to other nodes, add those first", .hopeless = true};
  }
  if (cluster.leader_id() == 0) {
    return {.problem = absl::StrCat("there is no leader, and a removal needs a majority of ", NameNodes(voters),
                                    client::WarningsAboutPeers(cluster),
                                    ". Start those that are down; `fila status` says what to do if they are lost")};
  }
  RemovalPlan plan{.order = nodes};
  std::ranges::stable_sort(plan.order, {},
                           [&](uint32_t id) { return std::pair(works(id), id == cluster.leader_id()); });
  std::vector<uint32_t> removed;
  for (const uint32_t id : plan.order) {
    if (std::erase(voters, id) == 0) continue;
    removed.push_back(id);
    std::vector<uint32_t> broken = voters;
    std::erase_if(broken, works);
    const size_t working = voters.size() - broken.size();
    if (working > voters.size() / 2) continue;
    return {.problem = absl::StrCat("without ", NameNodes(removed), ", only ", working, " of ", voters.size(),
                                    " voters would work, which is no majority. First bring back or remove ",
                                    NameNodes(broken))};
  }
  return plan;
}

}  // namespace fila::cli
