#include "client/cli/outbox/batch_sender.h"

#include <algorithm>
#include <utility>

#include "client/cli/outbox/database.h"
#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/unary_call.h"
#include "google/rpc/error_details.pb.h"

namespace fila::cli {
namespace {

constexpr size_t kCallsAtOnceMax = 200;
constexpr absl::Duration kQuestionTimeMax = absl::Seconds(1);

// Changes a refusal for lack of room. It loses the advice to retry, since the relay does that itself, between other
// work. And a task that is larger than its queue can be becomes invalid, or it would block the queue for good.
void AdaptRefusal(google::rpc::Status& refusal) {
  for (google::protobuf::Any& detail : *refusal.mutable_details()) {
    google::rpc::ErrorInfo info;
    if (detail.UnpackTo(&info) && info.metadata().contains("exceeded_max_bytes")) {
      refusal.set_code(grpc::INVALID_ARGUMENT);
    }
    if (detail.Is<google::rpc::RetryInfo>()) detail.Clear();
  }
}

void StartBatchOnce(client::Stubs& node, grpc::ClientContext* context, const v1::EnqueueBatchRequest* request,
                    v1::EnqueueBatchResponse* response, std::function<void(grpc::Status)> done) {
  client::StartEnqueueBatch(node, context, request, response, [done = std::move(done)](const grpc::Status& status) {
    google::rpc::Status rich;
    if (status.error_code() != grpc::RESOURCE_EXHAUSTED || !rich.ParseFromString(status.error_details())) {
      return done(status);
    }
    AdaptRefusal(rich);
    done({static_cast<grpc::StatusCode>(rich.code()), status.error_message(), rich.SerializeAsString()});
  });
}

// All calls end within the plan's timeout. Those that don't get their turn by then fail with UNAVAILABLE.
template <typename Response, typename Request>
std::vector<absl::StatusOr<Response>> CallAllAndWait(client::Core& core, client::CallPlan plan,
                                                     typename client::UnaryCall<Request, Response>::Start start,
                                                     std::vector<Request> requests) {
  const absl::Time end = SinceBoot() + plan.timeout;
  std::vector<client::Handover<absl::StatusOr<Response>>> calls(requests.size());
  std::vector<absl::StatusOr<Response>> answers;
  for (size_t started = 0; answers.size() < requests.size();) {
    if (started == requests.size() || started - answers.size() == kCallsAtOnceMax) {
      answers.push_back(calls[answers.size()].Wait());
      plan.timeout = end - SinceBoot();
      continue;
    }
    auto& call = calls[started];
    if (plan.timeout <= absl::ZeroDuration()) {
      call.Set(absl::UnavailableError("earlier calls took too long"));
    } else {
      client::UnaryCall<Request, Response>::Run(
          core, plan, start, std::move(requests[started]),
          [&call](absl::StatusOr<Response> response, client::CallNotes) { call.Set(std::move(response)); });
    }
    ++started;
  }
  return answers;
}

template <typename Response, typename Request>
absl::StatusOr<Response> CallAndWait(client::Core& core, const client::CallPlan& plan,
                                     typename client::UnaryCall<Request, Response>::Start start, Request request) {
  std::vector<Request> requests;
  requests.push_back(std::move(request));
  return std::move(CallAllAndWait<Response>(core, plan, start, std::move(requests)).front());
}

client::CallPlan PlanOfRelay(const client::Core& core, client::Effect effect) {
  return {.timeout = core.options.timeout, .effect = effect};
}

}  // namespace

bool IsClusterOutage(const absl::Status& status) {
  return client::OutcomeUnknown(status) || absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsUnauthenticated(status);
}

BatchSender::BatchSender(client::Options options) : core_(std::make_unique<client::Core>(std::move(options))) {}
BatchSender::~BatchSender() = default;

absl::StatusOr<std::vector<absl::Status>> BatchSender::Send(v1::EnqueueBatchRequest request) {
  auto& tasks = *request.mutable_tasks();
  const int count = tasks.size();
  const auto share_queue = [](const v1::NewTask& a, const v1::NewTask& b) { return a.queue() == b.queue(); };
  request.set_atomic(std::adjacent_find(tasks.begin(), tasks.end(), share_queue) != tasks.end());
  request.set_queue("-");
  if (share_queue(tasks[0], tasks[count - 1])) {
    request.set_queue(tasks[0].queue());
    for (v1::NewTask& task : tasks) task.clear_queue();
  }
  auto response = CallAndWait<v1::EnqueueBatchResponse>(*core_, PlanOfRelay(*core_, client::Effect::kWrite),
                                                        StartBatchOnce, std::move(request));
  if (!response.ok()) return response.status();
  if (response->results_size() != count) return absl::UnavailableError("the node did not send a result for each task");
  std::vector<absl::Status> results;
  for (v1::EnqueueResult& result : *response->mutable_results()) {
    if (result.has_error()) AdaptRefusal(*result.mutable_error());
    results.push_back(result.has_receipt() ? absl::OkStatus() : client::Classify(result.error()).status);
  }
  return results;
}

std::vector<absl::StatusOr<v1::OpenSetResponse>> BatchSender::OpenSets(std::vector<v1::OpenSetRequest> requests) {
  return CallAllAndWait<v1::OpenSetResponse>(*core_, PlanOfRelay(*core_, client::Effect::kWrite), client::StartOpenSet,
                                             std::move(requests));
}

std::vector<absl::StatusOr<v1::CloseSetResponse>> BatchSender::CloseSets(std::vector<v1::CloseSetRequest> requests) {
  return CallAllAndWait<v1::CloseSetResponse>(*core_, PlanOfRelay(*core_, client::Effect::kWrite),
                                              client::StartCloseSet, std::move(requests));
}

std::vector<absl::StatusOr<v1::GetSetResponse>> BatchSender::GetSets(std::vector<v1::GetSetRequest> requests) {
  return CallAllAndWait<v1::GetSetResponse>(*core_, PlanOfRelay(*core_, client::Effect::kRead), client::StartGetSet,
                                            std::move(requests));
}

absl::StatusOr<bool> BatchSender::HasOrderedGroups(const std::string& queue) {
  v1::GetQueueStatsRequest request;
  request.set_queue(queue);
  const auto stats =
      CallAndWait<v1::GetQueueStatsResponse>(*core_, {.timeout = kQuestionTimeMax, .effect = client::Effect::kRead},
                                             client::StartGetQueueStats, std::move(request));
  if (!stats.ok()) return stats.status();
  return stats->settings().ordered_groups();
}

absl::Status BatchSender::Probe(const std::string& queue) {
  v1::WaitTaskRequest request;
  request.set_queue(queue);
  request.set_task_id("fila outbox probe");
  const auto answer = CallAndWait<v1::WaitTaskResponse>(*core_, PlanOfRelay(*core_, client::Effect::kRead),
                                                        client::StartWaitTask, std::move(request));
  return IsClusterOutage(answer.status()) ? answer.status() : absl::OkStatus();
}

}  // namespace fila::cli
