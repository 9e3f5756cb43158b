// AdminService.GetTaskStatus and RerunTask.
#include <utility>

#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/find_task.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

void FillStatus(storage::v1::TaskDetails* details, v1::GetTaskStatusResponse* response) {
  v1::Task task;
  FillTask("", *details, 0, &task);
  response->set_state(task.state());
  response->set_attempt(task.attempt());
  *response->mutable_enqueue_time() = task.enqueue_time();
  if (task.state() == v1::TASK_STATE_DELAYED) *response->mutable_due_time() = task.due_time();
  if (task.has_end_time()) *response->mutable_end_time() = task.end_time();
  if (task.state() == v1::TASK_STATE_DEAD && task.has_last_attempt()) {
    *response->mutable_end_time() = task.last_attempt().end_time();
  }
  if (task.has_progress()) *response->mutable_progress() = task.progress();
  response->set_result(std::move(*details->mutable_result()));
  response->set_result_problem(details->result_problem());
  response->set_reason(HasEnded(*details) ? WhyCancelled(*details) : task.last_attempt().reason());
  response->set_replaced_by(task.replaced_by());
}

grpc::ServerUnaryReactor* GetTaskStatus(const Arrival& arrival, const v1::GetTaskStatusRequest& request,
                                        std::string&& queue, v1::GetTaskStatusResponse* response) {
  const auto read = [backend = arrival.env->backend, &request, queue, response](std::string*) {
    absl::StatusOr<storage::v1::TaskPage> page = FindEvenKept(backend, {.queue = queue, .task_id = request.task_id()});
    if (!page.ok()) return ReadError(page.status(), queue);
    if (page->tasks().empty()) return ToGrpcStatus(NotEvenKept(backend, queue, request.task_id()));
    FillStatus(page->mutable_tasks(0), response);
    response->set_index(page->index());
    return grpc::Status::OK;
  };
  return ReadCall::StartView(arrival, request.consistency(), response, read);
}

grpc::ServerUnaryReactor* RerunTask(const Arrival& arrival, const v1::RerunTaskRequest& request,
                                    std::string&& new_task_id, v1::RerunTaskResponse* response) {
  const WantedTask wanted{
      .queue = QueueOrDefault(request.queue()), .task_id = request.task_id(), .number = request.history_number()};
  const auto group = std::make_shared<std::string>();
  const auto read = [env = arrival.env, wanted, new_task_id, group,
                     request_id = request.request_id()](std::string* command) {
    absl::StatusOr<storage::v1::TaskPage> page = FindKept(env->backend, wanted);
    if (!page.ok()) return ReadError(page.status(), wanted.queue);
    if (page->tasks().empty() || page->tasks(0).kept().content_lost()) {
      return ToGrpcStatus(TaskNotKept(wanted.queue, wanted.task_id));
    }
    *group = page->tasks(0).group();
    *command = RerunOf(wanted.queue, std::move(*page->mutable_tasks(0)), new_task_id, request_id, env->settings);
    return grpc::Status::OK;
  };
  const auto answer = [new_task_id, group, response](const storage::v1::CommandResult& result) {
    if (!result.has_enqueue()) return ToGrpcStatus(Unreadable());
    v1::Receipt receipt;
    if (const auto error = FillReceipt(result.enqueue(), new_task_id, &receipt, *group)) return ToGrpcStatus(*error);
    response->set_task_id(receipt.task_id());
    response->set_duplicate(receipt.duplicate());
    response->set_index(receipt.index());
    return grpc::Status::OK;
  };
  return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, read, answer);
}

}  // namespace

void AddHistoryMethods(EntryService* service) {
  const auto check = [](const v1::GetTaskStatusRequest& request, const ApiSettings&, std::string* queue) {
    return CheckGetTaskStatus(request, queue);
  };
  service->Unary("GetTaskStatus", check, &GetTaskStatus);
  service->Unary("RerunTask", &PlanRerun, &RerunTask);
}

}  // namespace fila::api
