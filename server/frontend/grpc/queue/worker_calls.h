// Notes the gRPC and HTTP calls of workers in the node's registry.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_WORKER_CALLS_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_WORKER_CALLS_H_

#include <string>

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::api {

// For a Dequeue or Consume that was admitted.
WorkerRegistry::Visit OpenVisit(WorkerRegistry* workers, const grpc::CallbackServerContext& context,
                                const storage::v1::LeaseCommand& lease, const v1::WorkerInfo& info);

// For a valid call that ends `lease`, or several of which it is the first.
void HearWorker(const Arrival& arrival, const std::string& queue, const v1::LeaseRef& lease);
void HearWorker(const Arrival& arrival, const std::string& queue, const v1::ExtendLeaseRequest& request);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_WORKER_CALLS_H_
