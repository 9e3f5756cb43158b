#include "server/frontend/grpc/queue/task_wait.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/find_task.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/grpc/core/wait_call.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

std::string WhyDead(const storage::v1::TaskDetails& task) {
  const auto why = [&](int from_end) {
    const std::string reason = ReasonOf(task.attempts(task.attempts_size() - from_end));
    return reason.empty() ? "its worker gave no reason" : reason;
  };
  if (task.attempts().empty()) return "";
  const bool too_late = task.attempts().rbegin()->end() == storage::v1::ATTEMPT_END_TOO_LATE;
  return too_late && task.attempts_size() > 1 ? why(1) + "; before that: " + why(2) : why(1);
}

// Fills in the response if the task has ended. Otherwise the status is OK, and the response is empty.
grpc::Status ReadEndOfTask(Backend* backend, const Permit& permit, const std::string& queue, const std::string& task_id,
                           v1::WaitTaskResponse* response) {
  // This finds a task that has not ended, and reads no payload.
  storage::v1::TaskQuery query;
  query.set_queue(queue);
  query.add_task_ids(task_id);
  const absl::StatusOr<storage::v1::TaskPage> open = backend->reads().ListTasks(query);
  if (!open.ok()) return ReadError(open.status(), queue);
  const auto tell_age = [&](int64_t since_us) {
    if (since_us == 0) return;
    *response->mutable_age() = ToProto(absl::Microseconds(std::max<int64_t>(open->cluster_time_us() - since_us, 0)));
  };
  if (!open->tasks().empty()) {
    const storage::v1::TaskDetails& task = open->tasks(0);
    if (task.state() != storage::v1::TASK_STATE_DEAD) return grpc::Status::OK;
    response->set_end(v1::TASK_END_DEAD);
    response->set_reason(WhyDead(task));
    if (!task.attempts().empty()) tell_age(task.attempts().rbegin()->ended_us());
    // The page has only the last attempt. If the ttl ended, an earlier one may say more.
    const bool too_late = !task.attempts().empty() && task.attempts(0).end() == storage::v1::ATTEMPT_END_TOO_LATE;
    if (!too_late || task.attempt() == 0) return grpc::Status::OK;
    const absl::StatusOr<storage::v1::TaskPage> whole = backend->reads().GetTask(queue, task_id);
    if (whole.ok() && !whole->tasks().empty() && whole->tasks(0).state() == storage::v1::TASK_STATE_DEAD) {
      response->set_reason(WhyDead(whole->tasks(0)));
    }
    return grpc::Status::OK;
  }
  absl::StatusOr<storage::v1::TaskPage> ended = backend->reads().GetTask(queue, task_id);
  const auto is_unknown = [&ended] { return ended.ok() && ended->tasks().empty(); };
  const bool sees_history = is_unknown() && !Authorize(permit.caller, security::Permission::kStatus, queue);
  if (sees_history) ended = FindEvenKept(backend, {.queue = queue, .task_id = task_id});
  if (is_unknown()) ended = backend->reads().GetEndedMember(queue, task_id);
  if (!ended.ok()) return ReadError(ended.status(), queue);
  if (is_unknown()) {
    return ToGrpcStatus(sees_history ? NotEvenKept(backend, queue, task_id) : TaskNotRemembered(queue, task_id));
  }
  storage::v1::TaskDetails* task = ended->mutable_tasks(0);
  const bool cancelled = task->state() == storage::v1::TASK_STATE_CANCELLED;
  if (!cancelled && task->state() != storage::v1::TASK_STATE_ENDED) return grpc::Status::OK;  // added just now
  response->set_end(cancelled ? v1::TASK_END_CANCELLED : v1::TASK_END_DONE);
  response->set_reason(WhyCancelled(*task));
  if (cancelled) tell_age(task->enqueued_us());
  response->set_replaced_by(task->replaced_by());
  response->set_result(std::move(*task->mutable_result()));
  response->set_result_problem(task->result_problem());
  return grpc::Status::OK;
}

}  // namespace

grpc::ServerUnaryReactor* WaitTask(const Arrival& arrival, const v1::WaitTaskRequest& request, absl::Duration&& wait,
                                   v1::WaitTaskResponse* response) {
  const std::string queue(QueueOrDefault(request.queue()));
  const auto look = [backend = arrival.env->backend, queue, &request, response](const Permit& permit) -> Sight {
    const grpc::Status status = ReadEndOfTask(backend, permit, queue, request.task_id(), response);
    return {.status = status, .has_ended = response->end() != v1::TASK_END_UNSPECIFIED, .queue = queue};
  };
  return StartWait(arrival, wait, {.key = EndOfTask(queue, request.task_id()), .queue = queue, .look = look});
}

}  // namespace fila::api
