// Judges the nodes of a cluster, as one of them sees it. Pure.
#ifndef FILA_SERVER_HEALTH_NODE_RULES_H_
#define FILA_SERVER_HEALTH_NODE_RULES_H_

#include <vector>

#include "absl/time/time.h"
#include "fila/v1/cluster.pb.h"

namespace fila::health {

struct NodeFacts {
  v1::GetClusterStatusResponse status;
  absl::Time now;              // by this node's clock
  double disk_free_share = 1;  // of this node
};

std::vector<v1::HealthProblem> JudgeNodes(const NodeFacts& facts);

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_NODE_RULES_H_
