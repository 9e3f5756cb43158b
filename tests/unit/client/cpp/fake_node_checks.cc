#include "tests/unit/client/cpp/fake_node_checks.h"

#include <cstdint>

#include "absl/time/clock.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::testing {
namespace {

// Calls a function of the API with the arguments and a place for its result, which is dropped.
template <typename Result, typename Plan, typename... Arguments>
grpc::Status RefusalOf(const Plan& plan, const Arguments&... arguments) {
  Result result{};
  const api::Refusal refusal = plan(arguments..., &result);
  return refusal ? api::ToGrpcStatus(*refusal) : grpc::Status::OK;
}

}  // namespace

std::optional<google::rpc::Status> CheckTask(const std::string& queue, const v1::NewTask& task) {
  v1::EnqueueRequest request;
  request.set_queue(queue);
  *request.mutable_task() = task;
  api::EnqueuePlan plan;
  const api::Refusal refusal = api::PlanEnqueue(request, {}, absl::Now(), &plan);
  if (!refusal) return std::nullopt;
  return api::ToRpcStatus(*refusal);
}

grpc::Status CheckRequest(const v1::EnqueueBatchRequest& request) {
  return RefusalOf<api::EnqueuePlan>(api::PlanEnqueueBatch, request, api::ApiSettings(), absl::Now());
}

grpc::Status CheckRequest(const v1::EnqueueStreamRequest& request) {
  if (request.queue() == api::kOwnQueues) return grpc::Status::OK;  // each task is checked with its queue
  return RefusalOf<api::EnqueuePlan>(api::PlanEnqueueMessage, request, api::ApiSettings(), absl::Now(),
                                     api::TaskIds::kDrop);
}

grpc::Status CheckRequest(const v1::DequeueRequest& request) {
  return RefusalOf<api::DequeuePlan>(api::PlanDequeue, request, api::ApiSettings());
}

grpc::Status CheckRequest(const v1::AckRequest& request) {
  return RefusalOf<std::string>(api::PlanAck, request, api::ApiSettings());
}

grpc::Status CheckRequest(const v1::NackRequest& request) {
  return RefusalOf<std::string>(api::PlanNack, request, api::ApiSettings());
}

grpc::Status CheckRequest(const v1::ExtendLeaseRequest& request) {
  return RefusalOf<std::string>(api::PlanExtend, request, api::ApiSettings());
}

grpc::Status CheckRequest(const v1::GetQueueStatsRequest& request) {
  return RefusalOf<std::string>(api::CheckGetQueueStats, request);
}

grpc::Status CheckRequest(const v1::ListQueuesRequest& request) {
  return RefusalOf<uint32_t>(api::CheckListQueues, request);
}

grpc::Status CheckRequest(const v1::GetTaskRequest& request) {
  return RefusalOf<std::string>(api::CheckGetTask, request);
}

grpc::Status CheckRequest(const v1::ListTasksRequest& request) {
  return RefusalOf<storage::v1::TaskQuery>(api::PlanListTasks, request);
}

grpc::Status CheckRequest(const v1::RedriveTasksRequest& request) {
  std::string command;
  return RefusalOf<storage::v1::TaskQuery>(api::PlanRedrive, request, api::ApiSettings(), &command);
}

}  // namespace fila::testing
