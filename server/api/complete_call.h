// A CompleteAndEnqueue call.
#ifndef FILA_SERVER_API_COMPLETE_CALL_H_
#define FILA_SERVER_API_COMPLETE_CALL_H_

#include "fila/v1/queue.pb.h"
#include "server/api/call.h"
#include "server/api/refused_completions.h"
#include "server/requests/validation.h"

namespace fila::api {

grpc::ServerUnaryReactor* StartCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                          CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response,
                                          RefusedCompletions* refused);

}  // namespace fila::api

#endif  // FILA_SERVER_API_COMPLETE_CALL_H_
