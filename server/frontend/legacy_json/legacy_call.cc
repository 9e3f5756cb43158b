#include "server/frontend/legacy_json/legacy_call.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/replies.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::gateway {
namespace {

Answer AnswerOfEnqueue(const NodeCall& call, const storage::v1::CommandResult& result, const Sender& sender) {
  if (!result.has_enqueue()) return api::Unreadable();
  v1::Receipt receipt;
  if (api::Refusal refusal = api::FillReceipt(result.enqueue(), call.task_id, &receipt)) return *std::move(refusal);
  return EnqueueAckLine(sender, call.task_id);
}

Answer AnswerOfDequeue(const storage::v1::CommandResult& result, const Sender& sender) {
  if (!result.has_lease()) return api::Unreadable();
  if (result.lease().tasks().empty()) return Silence{};
  const storage::v1::LeasedTaskOutcome& task = result.lease().tasks(0);
  std::optional<std::string> line = TaskLine(sender, task.task_id(), task.payload());
  if (!line.has_value()) return api::Unreadable();  // TextDequeue passes on only text
  return *std::move(line);
}

}  // namespace

std::string WorkerOf(int64_t source) { return absl::StrCat("legacy-", source); }

api::Refusal PlanCall(Request&& request, const api::ApiSettings& settings, absl::Time now, NodeCall* call) {
  call->type = request.type;
  switch (request.type) {
    case RequestType::kEnqueue: {
      v1::EnqueueRequest enqueue;
      enqueue.mutable_task()->set_task_id(std::move(request.task_id));
      enqueue.mutable_task()->set_payload(std::move(request.payload));
      api::EnqueuePlan plan;
      if (api::Refusal refusal = api::PlanEnqueue(enqueue, settings, now, &plan)) return refusal;
      call->command = std::move(plan.command);
      call->task_id = std::move(plan.task_ids.front());
      call->limit = std::min(kEnqueueLimit, settings.request_timeout);
      return std::nullopt;
    }
    case RequestType::kDequeue: {
      call->worker_id = WorkerOf(request.source);
      v1::DequeueRequest dequeue;
      dequeue.set_max_tasks(1);
      dequeue.set_worker_id(call->worker_id);
      api::DequeuePlan plan;
      if (api::Refusal refusal = api::PlanDequeue(dequeue, settings, &plan)) return refusal;
      call->lease = std::move(plan.lease);
      call->limit = kDequeueLimit;
      return std::nullopt;
    }
    case RequestType::kTaskAck:
      // No client waits for this, so it gets the full time limit, to survive a change of leaders.
      call->limit = settings.request_timeout;
      call->worker_id = WorkerOf(request.source);
      return api::PlanAckByWorker(request.task_id, call->worker_id, &call->command);
  }
  return api::Unreadable();
}

Answer AnswerOf(const NodeCall& call, const CallOutcome& outcome, const Sender& sender) {
  // A failed task_ack is like a lost one: the lease expires, and the task is delivered again.
  if (call.type == RequestType::kTaskAck) return Silence{};
  if (outcome.end != CallEnd::kDone) return api::FromCallEnd(outcome.end);
  if (call.type == RequestType::kEnqueue) return AnswerOfEnqueue(call, outcome.result, sender);
  return AnswerOfDequeue(outcome.result, sender);
}

}  // namespace fila::gateway
