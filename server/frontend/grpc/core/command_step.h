// Runs a call that is one command, whether it came through gRPC or directly from the HTTP API.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_COMMAND_STEP_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_COMMAND_STEP_H_

#include <functional>
#include <string>

#include "server/frontend/grpc/core/call.h"
#include "server/frontend/shared/requests/direct_methods.h"

namespace fila::api {

// What such a call does once it is admitted.
struct CommandStep {
  CommandClass command_class = CommandClass::kFollowUp;
  std::string command = {};  // empty: the response is complete already
  // Fills in the response, on the replier's thread.
  std::function<grpc::Status(const storage::v1::CommandResult&)> answer = nullptr;
};

grpc::ServerUnaryReactor* RunOverGrpc(const Arrival& arrival, CommandStep step);
void RunDirectly(const Arrival& arrival, CommandStep step, DirectDone done);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_COMMAND_STEP_H_
