// Puts the problems of nodes and queues together, the worst first. Pure.
#ifndef FILA_SERVER_HEALTH_VERDICT_H_
#define FILA_SERVER_HEALTH_VERDICT_H_

#include <cstddef>

#include "fila/v1/cluster.pb.h"
#include "server/health/findings.h"
#include "server/health/node_rules.h"

namespace fila::health {

inline constexpr size_t kQueuesNamedMax = 10;

// `findings` is null if the node is not ready, because its queues are then out of date.
v1::GetHealthResponse Verdict(const NodeFacts& nodes, const Findings* findings,
                              const ShowsGroups& shows_groups = nullptr);

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_VERDICT_H_
