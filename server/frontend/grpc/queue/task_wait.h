// A WaitTask call.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_TASK_WAIT_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_TASK_WAIT_H_

#include "absl/time/time.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/call.h"

namespace fila::api {

grpc::ServerUnaryReactor* WaitTask(const Arrival& arrival, const v1::WaitTaskRequest& request, absl::Duration&& wait,
                                   v1::WaitTaskResponse* response);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_TASK_WAIT_H_
