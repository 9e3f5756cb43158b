// A Settle call.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_SETTLE_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_SETTLE_CALL_H_

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/grpc/queue/refused_completions.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {

// Each part becomes the command that it would be as a call of its own. So the log needs no new command, and the parts
// share entries as any calls do that arrive together.
grpc::ServerUnaryReactor* StartSettle(const Arrival& arrival, const v1::SettleRequest& request, SettlePlan&& plan,
                                      v1::SettleResponse* response, RefusedCompletions* refused);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_SETTLE_CALL_H_
