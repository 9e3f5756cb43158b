// The part of `fila status` that shows a node's judgement of health. Pure.
#ifndef FILA_CLIENT_CLI_CLUSTER_STATUS_HEALTH_H_
#define FILA_CLIENT_CLI_CLUSTER_STATUS_HEALTH_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "fila/v1/cluster.pb.h"

namespace fila::cli {

// Text, and the level that gives it its colour.
struct Graded {
  std::string text;
  v1::HealthLevel level = v1::HEALTH_LEVEL_UNSPECIFIED;
};

// The verdict and the problems, or why they are not known.
std::vector<Graded> HealthLines(const absl::StatusOr<v1::GetHealthResponse>& health);

// The names of the queues that need attention, the worst first.
std::vector<Graded> TroubledQueues(const absl::StatusOr<v1::GetHealthResponse>& health);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_STATUS_HEALTH_H_
