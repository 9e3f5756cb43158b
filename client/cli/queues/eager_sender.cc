#include "client/cli/queues/eager_sender.h"

#include <utility>

#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/unary_call.h"

namespace fila::cli {

EagerSender::EagerSender(client::Options options) : core_(std::make_unique<client::Core>(std::move(options))) {}
EagerSender::~EagerSender() = default;

absl::StatusOr<std::vector<absl::StatusOr<client::Enqueued>>> EagerSender::Send(v1::EnqueueBatchRequest request) {
  using Answer = absl::StatusOr<v1::EnqueueBatchResponse>;
  const int tasks = request.tasks_size();
  client::Handover<Answer> handover;
  client::UnaryCall<v1::EnqueueBatchRequest, v1::EnqueueBatchResponse>::Run(
      *core_, {.timeout = core_->options.timeout, .waits_for_group = [] { return false; }}, client::StartEnqueueBatch,
      std::move(request), [&handover](Answer answer, client::CallNotes) { handover.Set(std::move(answer)); });
  Answer answer = handover.Wait();
  if (!answer.ok()) return answer.status();
  if (answer->results_size() != tasks) {
    return client::WithOutcome(absl::InternalError("the node did not send a result for each task"),
                               /*maybe_done=*/true);
  }
  std::vector<absl::StatusOr<client::Enqueued>> results;
  for (v1::EnqueueResult& result : *answer->mutable_results()) {
    if (result.has_error()) return client::Classify(result.error()).status;
    results.emplace_back(client::Enqueued{.receipt = std::move(*result.mutable_receipt())});
  }
  return results;
}

}  // namespace fila::cli
