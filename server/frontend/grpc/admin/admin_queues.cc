// The calls of fila.v1.AdminService that change a queue as a whole, or one of its groups.
#include <type_traits>
#include <utility>

#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/queue_changes.h"

namespace fila::api {
namespace {

void Fill(const storage::v1::QueueOutcome& outcome, v1::CreateQueueResponse* response) {
  FillSettings(outcome.settings(), response->mutable_settings());
}
void Fill(const storage::v1::QueueOutcome& outcome, v1::UpdateQueueResponse* response) {
  FillSettings(outcome.settings(), response->mutable_settings());
  response->set_applied_to_existing(outcome.applied_to_existing());
}
void Fill(const storage::v1::QueueOutcome& outcome, v1::UpdateGroupResponse* response) {
  FillSettings(outcome.group(), response->mutable_settings());
}
void Fill(const storage::v1::QueueOutcome& outcome, v1::PurgeQueueResponse* response) {
  response->set_cancelled(outcome.removed());
}
template <typename Response>
void Fill(const storage::v1::QueueOutcome&, Response*) {}

template <typename Response>
grpc::Status Answer(const std::string& queue, const storage::v1::CommandResult& result, Response* response) {
  switch (result.queue().status()) {
    case storage::v1::QUEUE_STATUS_OK:
      Fill(result.queue(), response);
      response->set_index(result.queue().index());
      return grpc::Status::OK;
    case storage::v1::QUEUE_STATUS_NOT_FOUND:
      return ToGrpcStatus(QueueNotFound(queue));
    case storage::v1::QUEUE_STATUS_DIFFERENT:
      return ToGrpcStatus(QueueDiffers(queue));
    case storage::v1::QUEUE_STATUS_NOT_EMPTY:
      return ToGrpcStatus(QueueNotEmpty(queue));
    default:
      return ToGrpcStatus(Unreadable());
  }
}

template <typename Request, typename Response>
grpc::ServerUnaryReactor* ChangeQueue(const Arrival& arrival, const Request& request, std::string&& command,
                                      Response* response) {
  return StartCommand(arrival, CommandClass::kFollowUp, std::move(command), [&request, response](const auto& result) {
    return Answer(QueueOrDefault(request.queue()), result, response);
  });
}

void SetNumber(uint32_t number, storage::v1::Command* command) {
  if (command->has_purge_queue()) {
    command->mutable_purge_queue()->set_number(number);
  } else {
    command->mutable_delete_queue()->set_number(number);
  }
}

// Purges or deletes a queue. Reads its number first, so that a late copy of the command spares a new queue of the same
// name.
template <typename Request, typename Response>
grpc::ServerUnaryReactor* EmptyQueue(const Arrival& arrival, const Request& request, storage::v1::Command&& planned,
                                     Response* response) {
  return ReadCall::Start(
      arrival, v1::READ_CONSISTENCY_LINEARIZABLE,
      [backend = arrival.env->backend, &request, planned](std::string* command) {
        const absl::StatusOr<QueueStatsPage> page = backend->reads().GetQueue(request.queue());
        if (!page.ok()) return ReadError(page.status(), request.queue());
        // Without a command, there can be no late copy that deletes the queue after all.
        const QueueStats& now = page->queues.front();
        const bool empty = now.ready + now.leased + now.delayed + now.dead == 0;
        if (planned.has_delete_queue() && !planned.delete_queue().force() && !empty) {
          return ToGrpcStatus(QueueNotEmpty(request.queue()));
        }
        storage::v1::Command made = planned;
        SetNumber(now.number, &made);
        *command = made.SerializeAsString();
        return grpc::Status::OK;
      },
      [&request, response](storage::v1::CommandResult&& result) { return Answer(request.queue(), result, response); });
}

}  // namespace

void AddQueueChangeMethods(EntryService* service) {
  service->Unary("CreateQueue", &PlanQueueChange, &ChangeQueue<v1::CreateQueueRequest, v1::CreateQueueResponse>);
  service->Unary("UpdateQueue", &PlanQueueChange, &ChangeQueue<v1::UpdateQueueRequest, v1::UpdateQueueResponse>);
  service->Unary("PauseQueue", &PlanQueueChange, &ChangeQueue<v1::PauseQueueRequest, v1::PauseQueueResponse>);
  service->Unary("ResumeQueue", &PlanQueueChange, &ChangeQueue<v1::ResumeQueueRequest, v1::ResumeQueueResponse>);
  service->Unary("UpdateGroup", &PlanQueueChange, &ChangeQueue<v1::UpdateGroupRequest, v1::UpdateGroupResponse>);
  const auto plan = [](const auto& request, const ApiSettings&, auto* made) { return PlanQueueChange(request, made); };
  service->Unary("PurgeQueue", plan, &EmptyQueue<v1::PurgeQueueRequest, v1::PurgeQueueResponse>);
  service->Unary("DeleteQueue", plan, &EmptyQueue<v1::DeleteQueueRequest, v1::DeleteQueueResponse>);
}

}  // namespace fila::api
