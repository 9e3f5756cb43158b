// Lets a fake node refuse what a real one with default settings refuses, by the real one's code.
#ifndef FILA_TESTS_UNIT_FAKE_NODE_CHECKS_H_
#define FILA_TESTS_UNIT_FAKE_NODE_CHECKS_H_

#include <grpcpp/support/status.h>

#include <optional>
#include <string>

#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"

namespace fila::testing {

// The error for one task, if it gets one.
std::optional<google::rpc::Status> CheckTask(const std::string& queue, const v1::NewTask& task);

// The error for a whole request.
grpc::Status CheckRequest(const v1::EnqueueBatchRequest& request);
grpc::Status CheckRequest(const v1::EnqueueStreamRequest& request);
grpc::Status CheckRequest(const v1::DequeueRequest& request);
grpc::Status CheckRequest(const v1::AckRequest& request);
grpc::Status CheckRequest(const v1::NackRequest& request);
grpc::Status CheckRequest(const v1::ExtendLeaseRequest& request);
grpc::Status CheckRequest(const v1::GetQueueStatsRequest& request);
grpc::Status CheckRequest(const v1::ListQueuesRequest& request);
grpc::Status CheckRequest(const v1::GetTaskRequest& request);
grpc::Status CheckRequest(const v1::ListTasksRequest& request);
grpc::Status CheckRequest(const v1::RedriveTasksRequest& request);

}  // namespace fila::testing

#endif  // FILA_TESTS_UNIT_FAKE_NODE_CHECKS_H_
