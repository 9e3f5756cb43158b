// The calls that need no leader. They go to Options::servers, and the node answers with what it knows itself.
#ifndef FILA_CLIENT_CPP_CLUSTER_ASK_SERVERS_H_
#define FILA_CLIENT_CPP_CLUSTER_ASK_SERVERS_H_

#include <string>

#include "absl/status/statusor.h"
#include "fila/types.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/cluster.pb.h"

namespace fila::client {

class Core;

struct ServerStatus {
  std::string address;
  v1::GetClusterStatusResponse status;
};

// Of the answers that no other one outranks (node_ranking.h), the best informed one. Blocks.
absl::StatusOr<ServerStatus> AskMostCredible(Core& core);
absl::StatusOr<ServerStatus> AskMostCredible(Options options);

// Asks the most credible server first. Blocks.
absl::StatusOr<v1::ListQueuesResponse> AskForQueues(Core& core, const v1::ListQueuesRequest& request);
absl::StatusOr<v1::GetHealthResponse> AskForHealth(Core& core, const v1::GetHealthRequest& request);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_ASK_SERVERS_H_
