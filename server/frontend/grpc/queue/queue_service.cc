// fila.v1.QueueService.
#include <utility>

#include "absl/time/clock.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/queue/completion.h"
#include "server/frontend/grpc/queue/consume_call.h"
#include "server/frontend/grpc/queue/dequeue_call.h"
#include "server/frontend/grpc/queue/enqueue_stream_call.h"
#include "server/frontend/grpc/queue/settle_call.h"
#include "server/frontend/grpc/queue/task_wait.h"
#include "server/frontend/grpc/queue/worker_calls.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {
namespace {

CommandStep Enqueue(const Arrival&, const v1::EnqueueRequest& request, EnqueuePlan&& plan,
                    v1::EnqueueResponse* response) {
  auto answer = [&request, response,
                 task_id = std::move(plan.task_ids.front())](const storage::v1::CommandResult& result) mutable {
    if (!result.has_enqueue()) return ToGrpcStatus(Unreadable());
    const auto error =
        FillReceipt(result.enqueue(), std::move(task_id), response->mutable_receipt(), request.task().group());
    return error ? ToGrpcStatus(*error) : grpc::Status::OK;
  };
  return {CommandClass::kNewWork, std::move(plan.command), std::move(answer)};
}

CommandStep EnqueueBatch(const Arrival&, const v1::EnqueueBatchRequest&, EnqueuePlan&& plan,
                         v1::EnqueueBatchResponse* response) {
  if (plan.command.empty()) {  // every task was refused
    FillBatch(std::move(plan), {}, response);
    return {};
  }
  std::string command = std::exchange(plan.command, {});
  auto answer = [response, plan = std::move(plan)](const storage::v1::CommandResult& result) mutable {
    if (!result.has_enqueue()) return ToGrpcStatus(Unreadable());
    const std::optional<Error> error = FillBatch(std::move(plan), result.enqueue(), response);
    return error ? ToGrpcStatus(*error) : grpc::Status::OK;
  };
  return {CommandClass::kNewWork, std::move(command), std::move(answer)};
}

// Ack, Nack and ExtendLease. Returns one status per lease.
template <typename Request, typename Response>
CommandStep UpdateLeases(const Arrival& arrival, const Request& request, std::string&& command, Response* response) {
  if constexpr (requires { request.worker_id(); }) {
    HearWorker(arrival, request.queue(), request);
  } else {
    HearWorker(arrival, request.queue(), request.leases(0));
  }
  const auto answer = [&request, response](const storage::v1::CommandResult& result) {
    return FillLeaseUpdate(request, result.update(), response) ? grpc::Status::OK : ToGrpcStatus(Unreadable());
  };
  return {CommandClass::kFollowUp, std::move(command), answer};
}

// For the plans that need the wall clock.
template <auto kPlan, typename Request>
Refusal PlanNow(const Request& request, const ApiSettings& settings, EnqueuePlan* plan) {
  return kPlan(request, settings, absl::Now(), plan);
}

}  // namespace

void AddQueueMethods(EntryService* service) {
  service->OneCommand("Enqueue", &PlanNow<&PlanEnqueue>, &Enqueue);
  service->OneCommand("EnqueueBatch", &PlanNow<&PlanEnqueueBatch>, &EnqueueBatch);
  service->BidiStream<EnqueueStreamCall, v1::EnqueueStreamResponse>("EnqueueStream");
  service->Unary("Dequeue", &PlanDequeue, &DequeueCall::Start);
  service->BidiStream<ConsumeCall, v1::ConsumeResponse>("Consume");
  service->OneCommand("Ack", &PlanAck, &UpdateLeases<v1::AckRequest, v1::AckResponse>);
  service->OneCommand("Nack", &PlanNack, &UpdateLeases<v1::NackRequest, v1::NackResponse>);
  service->OneCommand("ExtendLease", &PlanExtend, &UpdateLeases<v1::ExtendLeaseRequest, v1::ExtendLeaseResponse>);
  const auto refused = std::make_shared<RefusedCompletions>();
  const std::function complete = [refused](const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                           CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response) {
    return StartCompletion(arrival, request, std::move(plan), response, refused.get());
  };
  service->Unary("CompleteAndEnqueue", &PlanCompletion, complete);
  const std::function settle = [refused](const Arrival& arrival, const v1::SettleRequest& request, SettlePlan&& plan,
                                         v1::SettleResponse* response) {
    return StartSettle(arrival, request, std::move(plan), response, refused.get());
  };
  service->Unary("Settle", &PlanSettle, settle);
  service->Unary("WaitTask", &PlanWait, &WaitTask);
  AddRevokeMethods(service);
}

}  // namespace fila::api
