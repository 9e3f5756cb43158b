#include "client/cli/outbox/batch_sender.h"

#include <algorithm>
#include <utility>

#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/unary_call.h"
#include "google/rpc/error_details.pb.h"

namespace fila::cli {
namespace {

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

template <typename Response, typename Request>
absl::StatusOr<Response> CallAndWait(client::Core& core, client::Effect effect,
                                     typename client::UnaryCall<Request, Response>::Start start, Request request) {
  client::Handover<absl::StatusOr<Response>> answer;
  client::UnaryCall<Request, Response>::Run(
      core, {.timeout = core.options.timeout, .effect = effect}, start, std::move(request),
      [&answer](absl::StatusOr<Response> response, client::CallNotes) { answer.Set(std::move(response)); });
  return answer.Wait();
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
  auto response =
      CallAndWait<v1::EnqueueBatchResponse>(*core_, client::Effect::kWrite, StartBatchOnce, std::move(request));
  if (!response.ok()) return response.status();
  if (response->results_size() != count) return absl::UnavailableError("the node did not send a result for each task");
  std::vector<absl::Status> results;
  for (v1::EnqueueResult& result : *response->mutable_results()) {
    if (result.has_error()) AdaptRefusal(*result.mutable_error());
    results.push_back(result.has_receipt() ? absl::OkStatus() : client::Classify(result.error()).status);
  }
  return results;
}

absl::Status BatchSender::Probe(const std::string& queue) {
  v1::WaitTaskRequest request;
  request.set_queue(queue);
  request.set_task_id("fila outbox probe");
  const auto answer =
      CallAndWait<v1::WaitTaskResponse>(*core_, client::Effect::kRead, client::StartWaitTask, std::move(request));
  return IsClusterOutage(answer.status()) ? answer.status() : absl::OkStatus();
}

}  // namespace fila::cli
