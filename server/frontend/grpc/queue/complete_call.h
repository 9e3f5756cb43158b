// A CompleteAndEnqueue call.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_COMPLETE_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_COMPLETE_CALL_H_

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/grpc/queue/refused_completions.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {

grpc::ServerUnaryReactor* StartCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                          CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response,
                                          RefusedCompletions* refused);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_COMPLETE_CALL_H_
