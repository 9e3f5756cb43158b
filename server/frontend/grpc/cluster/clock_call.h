// ClusterService.CatchUpClock.
#ifndef FILA_SERVER_FRONTEND_GRPC_CLUSTER_CLOCK_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CLUSTER_CLOCK_CALL_H_

#include "fila/v1/cluster.pb.h"
#include "server/frontend/grpc/core/entry.h"

namespace fila::api {

// The call has a thread of its own, because it reads the store and waits for the leader.
grpc::ServerUnaryReactor* CatchUpClock(const Arrival& arrival, const v1::CatchUpClockRequest& request, NoPlan&&,
                                       v1::CatchUpClockResponse* response);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CLUSTER_CLOCK_CALL_H_
