// ClusterService.IntroduceNode: checks the new node, and then tells the leader its address (rule 22).
#ifndef FILA_SERVER_FRONTEND_GRPC_CLUSTER_INTRODUCE_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CLUSTER_INTRODUCE_CALL_H_

#include "fila/v1/cluster.pb.h"
#include "server/frontend/grpc/core/entry.h"

namespace fila::api {

grpc::ServerUnaryReactor* IntroduceNode(const Arrival& arrival, const v1::IntroduceNodeRequest& request, NoPlan&& plan,
                                        v1::IntroduceNodeResponse* response);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CLUSTER_INTRODUCE_CALL_H_
