// Plans the removal of several voters. The leader judges only one step at a time, so without a plan, a command could
// fail halfway. Pure.
#ifndef FILA_CLIENT_CLI_CLUSTER_REMOVAL_PLAN_H_
#define FILA_CLIENT_CLI_CLUSTER_REMOVAL_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "fila/v1/cluster.pb.h"

namespace fila::cli {

struct RemovalPlan {
  // Nodes that don't work come first, since each such step helps the majority. The leader comes last, so that
  // leadership moves only once.
  std::vector<uint32_t> order = {};
  std::string problem = {};  // for people; empty if every step leaves a working majority
  bool hopeless = false;     // waiting won't solve the problem
};

// `nodes` has no duplicates, but can include ids that are not voters.
RemovalPlan PlanRemoval(const v1::GetClusterStatusResponse& cluster, const std::vector<uint32_t>& nodes);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_REMOVAL_PLAN_H_
