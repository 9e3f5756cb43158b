#include "server/api/complete_call.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/api/worker_calls.h"
#include "server/requests/replies.h"

namespace fila::api {
namespace {

grpc::Status WhyRefused(const storage::v1::CompleteOutcome& outcome, const std::vector<std::string>& task_ids) {
  const int last = outcome.added_size() - 1;
  v1::Receipt unused;
  std::optional<Error> error = FillReceipt(outcome.added(last), task_ids[static_cast<size_t>(last)], &unused);
  if (!error) return ToGrpcStatus(Unreadable());
  // The worker waits with its lease until the pause ends, as for a full queue. Otherwise it would do the work again.
  if (error->reason == QueuePaused().reason) {
    error->code = grpc::StatusCode::RESOURCE_EXHAUSTED;
    error->retry_after = QueueFull().retry_after;
  }
  error->message = absl::StrCat("Follow-up task ", last, " was refused, so the task is still leased. ", error->message);
  error->metadata.emplace_back("field", absl::StrCat("follow_ups[", last, "]"));
  return ToGrpcStatus(*error);
}

grpc::Status NoRoomForFollowUps() {
  Error error = FromCallEnd(CallEnd::kDiskLow);
  // Workers give this call 5 s. If the pause doesn't fit into that, Python workers repeat the call without any.
  error.retry_after = absl::Seconds(2);
  error.message = "The follow-up tasks need more space than the task frees, so it is still leased. " + error.message;
  return ToGrpcStatus(error);
}

}  // namespace

grpc::ServerUnaryReactor* StartCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                          CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response) {
  HearWorker(arrival, request.queue(), request.lease());
  auto answer = [&request, response,
                 task_ids = std::move(plan.task_ids)](const storage::v1::CommandResult& result) mutable {
    const storage::v1::CompleteOutcome& outcome = result.complete();
    if (outcome.disk_low()) return NoRoomForFollowUps();
    const bool whole = outcome.refused() || outcome.status() != storage::v1::LEASE_STATUS_OK ||
                       outcome.added_size() == static_cast<int>(task_ids.size());
    if (!result.has_complete() || !whole) return ToGrpcStatus(Unreadable());
    if (outcome.refused()) return WhyRefused(outcome, task_ids);
    response->set_status(ToAckStatus(outcome.status()));
    if (IsDone(response->status())) response->set_result_problem(ProblemWithResult(request.lease()));
    for (int i = 0; i < outcome.added_size(); ++i) {
      FillReceipt(outcome.added(i), std::move(task_ids[static_cast<size_t>(i)]), response->add_receipts());
    }
    return grpc::Status::OK;
  };
  return StartCommand(arrival, CommandClass::kFollowUp, std::move(plan.command), std::move(answer));
}

}  // namespace fila::api
