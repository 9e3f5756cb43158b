// fila.v1.AdminService.
#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/find_task.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/admin_validation.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/preview.h"
#include "server/frontend/shared/requests/queue_changes.h"
#include "server/frontend/shared/requests/replies.h"
#include "server/frontend/shared/workers/wait_reasons.h"
#include "server/frontend/shared/workers/worker_census.h"

namespace fila::api {
namespace {

// GetQueueStats and ListQueues share these fields.
template <typename Message>
void FillQueueStats(const QueueStats& stats, const Roster& roster, Message* message) {
  message->set_queue(stats.queue);
  message->set_ready(stats.ready);
  message->set_leased(stats.leased);
  message->set_delayed(stats.delayed);
  message->set_dead(stats.dead);
  if (stats.retrying.has_value()) {
    message->set_retrying(*stats.retrying);
    message->set_retrying_delayed(stats.retrying_delayed);
  }
  message->set_bytes(stats.bytes);
  message->set_added(stats.added);
  message->set_kept(stats.kept);
  message->set_kept_bytes(stats.kept_bytes);
  message->set_temporary(stats.settings.temporary());
  message->set_demand(stats.demand);
  if (const auto attendance = roster.AttendanceOf(stats.queue)) message->set_workers(attendance->workers);
  *message->mutable_oldest_age() = ToProto(stats.oldest_age.value_or(absl::ZeroDuration()));
  message->set_deliveries_paused(stats.settings.deliveries_paused());
  message->set_enqueues_paused(stats.settings.enqueues_paused());
  FillSettings(stats.settings, message->mutable_settings());
}

grpc::Status ReadQueue(const ApiEnv& env, const std::string& queue, Ids ids, v1::GetQueueStatsResponse* response) {
  const absl::StatusOr<QueueStatsPage> page = env.backend->reads().GetQueue(queue);
  if (!page.ok()) return ReadError(page.status(), queue);
  if (page->queues.empty()) return ToGrpcStatus(QueueNotFound(queue));
  const std::shared_ptr<const Roster> roster = env.census->Look();
  FillQueueStats(page->queues.front(), *roster, response);
  if (ids == Ids::kShown) response->set_oldest_task_id(page->oldest.task_id());
  *response->mutable_waits_for() = WaitReasonsOf(
      page->oldest,
      {.queue = queue, .now_us = page->cluster_time_us, .attendance = roster->AttendanceOf(queue), .ids = ids});
  response->set_index(page->index);
  return grpc::Status::OK;
}

grpc::Status ReadQueues(const ApiEnv& env, const std::string& from, uint32_t queues_max,
                        v1::ListQueuesResponse* response) {
  const absl::StatusOr<QueueStatsPage> page = env.backend->reads().ListQueues(from, queues_max);
  if (!page.ok()) return ReadError(page.status(), from);
  const std::shared_ptr<const Roster> roster = env.census->Look();
  for (const QueueStats& stats : page->queues) FillQueueStats(stats, *roster, response->add_queues());
  FillDefaultSettings(env.settings, response->mutable_default_settings());
  response->set_next_page_token(page->next);
  response->set_index(page->index);
  return grpc::Status::OK;
}

// GetTask and ListTasks share these fields.
template <typename Message>
void MoveContent(storage::v1::TaskDetails* details, Message* message) {
  message->set_payload(std::move(*details->mutable_payload()));
  for (storage::v1::Header& header : *details->mutable_headers()) {
    (*message->mutable_headers())[header.name()] = std::move(*header.mutable_value());
  }
}

// Other nodes are asked for their workers only if a task waits.
WaitContext WaitContextOf(const ApiEnv& env, const std::string& queue, const storage::v1::TaskPage& page) {
  WaitContext context{.queue = queue, .now_us = page.cluster_time_us()};
  if (std::ranges::any_of(page.tasks(), IsWaiting)) context.attendance = env.census->AttendanceOf(queue);
  return context;
}

grpc::Status ReadTask(const ApiEnv& env, const std::string& queue, const v1::GetTaskRequest& request,
                      v1::GetTaskResponse* response) {
  absl::StatusOr<storage::v1::TaskPage> page =
      FindEvenKept(env.backend, {.queue = queue, .task_id = request.task_id(), .number = request.history_number()});
  if (!page.ok()) return ReadError(page.status(), queue);
  if (page->tasks().empty()) return ToGrpcStatus(NotEvenKept(env.backend, queue, request.task_id()));
  storage::v1::TaskDetails& details = *page->mutable_tasks(0);
  FillTask(queue, details, page->cluster_time_us(), response->mutable_task());
  *response->mutable_task()->mutable_waits_for() = WaitReasonsOf(details, WaitContextOf(env, queue, *page));
  for (const storage::v1::AttemptDetails& attempt : details.attempts()) FillAttempt(attempt, response->add_attempts());
  MoveContent(&details, response);
  response->set_result(std::move(*details.mutable_result()));
  response->set_result_problem(details.result_problem());
  response->set_traceparent(details.traceparent());
  response->set_tracestate(details.tracestate());
  if (!details.checkpoint().empty()) response->set_checkpoint(details.checkpoint());
  response->set_index(page->index());
  return grpc::Status::OK;
}

// The token for the next page; empty on the last one.
std::string TokenOf(uint64_t next) { return next == 0 ? "" : absl::StrCat(next); }

grpc::Status ReadTasks(const ApiEnv& env, const storage::v1::TaskQuery& query, v1::ListTasksResponse* response) {
  absl::StatusOr<storage::v1::TaskPage> page = env.backend->reads().ListTasks(query);
  if (!page.ok()) return ReadError(page.status(), query.queue());
  const WaitContext waiting = WaitContextOf(env, query.queue(), *page);
  constexpr size_t kFrameBytes = 64;  // more than a task's frame, or than the fields beside the tasks
  size_t answer_bytes = kFrameBytes;
  for (storage::v1::TaskDetails& details : *page->mutable_tasks()) {
    v1::ListedTask* listed = response->add_tasks();
    FillTask(query.queue(), details, page->cluster_time_us(), listed->mutable_task());
    *listed->mutable_task()->mutable_waits_for() = WaitReasonsOf(details, waiting);
    if (query.payload_bytes_max() != 0) {
      listed->mutable_preview()->set_text(std::string(PreviewOf(details.payload())));
      listed->mutable_preview()->set_payload_bytes(details.payload_bytes());
    }
    if (query.with_content()) MoveContent(&details, listed);
    answer_bytes += listed->ByteSizeLong() + kFrameBytes;
    if (answer_bytes <= kAnswerBytesMax || response->tasks_size() == 1) continue;
    response->mutable_tasks()->RemoveLast();
    page->set_next(details.has_kept() ? details.kept().number() : details.place());
    break;
  }
  response->set_next_page_token(TokenOf(page->next()));
  response->set_index(page->index());
  return grpc::Status::OK;
}

uint64_t ChangedBy(const storage::v1::CommandResult& result) {
  if (result.has_tasks()) return result.tasks().changed();
  uint64_t changed = 0;
  for (const storage::v1::LeaseUpdate& update : result.update().updates()) {
    changed +=
        update.status() == storage::v1::LEASE_STATUS_OK || update.status() == storage::v1::LEASE_STATUS_ALREADY_DONE;
  }
  return changed;
}

void SetChanged(uint64_t changed, v1::CancelTasksResponse* response) { response->set_cancelled(changed); }
void SetChanged(uint64_t changed, v1::ReleaseTasksResponse* response) { response->set_released(changed); }
void SetChanged(uint64_t changed, v1::RunTasksResponse* response) { response->set_started(changed); }
void SetChanged(uint64_t changed, v1::EraseTasksResponse* response) { response->set_erased(changed); }

Refusal PlanErase(const v1::EraseTasksRequest& request, const ApiSettings&, storage::v1::TaskQuery* query) {
  return PlanSelection(request.queue(), request.selection(), query, Among::kHistory);
}

// `kState` is the only one that the call can change; unspecified: any.
template <storage::v1::TaskState kState, typename Request>
Refusal PlanChange(const Request& request, const ApiSettings&, storage::v1::TaskQuery* query) {
  if (Refusal refusal = PlanSelection(request.queue(), request.selection(), query)) return refusal;
  if (kState == storage::v1::TASK_STATE_UNSPECIFIED) return std::nullopt;
  if (!query->states().empty()) {
    return BadField("selection.filter.states", "STATES_NOT_ALLOWED",
                    "must be TASK_STATE_RETRYING (8), or empty without a cause: this call chooses the state");
  }
  query->add_states(kState);
  return std::nullopt;
}

// CancelTasks, ReleaseTasks, RunTasks and EraseTasks: finds the tasks, then changes those that are still as they were
// found.
template <typename Request, typename Response>
grpc::ServerUnaryReactor* ChangeTasks(const Arrival& arrival, const Request& request, storage::v1::TaskQuery&& query,
                                      Response* response) {
  return ReadCall::Start(
      arrival, v1::READ_CONSISTENCY_LINEARIZABLE,
      [backend = arrival.env->backend, query, &request, response](std::string* command) {
        const absl::StatusOr<storage::v1::TaskPage> page = backend->reads().ListTasks(query);
        if (!page.ok()) return ReadError(page.status(), query.queue());
        response->set_next_page_token(TokenOf(page->next()));
        response->set_index(page->index());
        SetChanged(static_cast<uint64_t>(page->tasks_size()), response);
        if (!page->tasks().empty() && !request.selection().dry_run()) *command = CommandFor(request, query, *page);
        return grpc::Status::OK;
      },
      [response](storage::v1::CommandResult&& result) {
        SetChanged(ChangedBy(result), response);
        return grpc::Status::OK;
      });
}

// Adds the result of one part to the response.
grpc::Status AnswerRedrive(const std::string& queue, const storage::v1::CommandResult& result,
                           v1::RedriveTasksResponse* response) {
  if (!result.has_redrive()) return ToGrpcStatus(Unreadable());
  if (result.redrive().queue_unknown()) return ToGrpcStatus(QueueNotFound(queue));
  response->set_redriven(response->redriven() + result.redrive().redriven());
  response->set_not_dead(response->not_dead() + result.redrive().not_dead());
  response->set_not_found(response->not_found() + result.redrive().not_found());
  response->set_dead(result.redrive().dead());
  response->set_refused(response->refused() + result.redrive().refused());
  // A repeat finds other tasks than the first call did, but goes on from the same place.
  if (result.redrive().has_next()) response->set_next_page_token(TokenOf(result.redrive().next()));
  return grpc::Status::OK;
}

// The next part takes the ids that this one has left. A repeat of the call can have found fewer tasks than that.
void NextPart(const storage::v1::CommandResult& result, std::string* bytes) {
  storage::v1::Command command;
  if (result.redrive().left() == 0 || !command.ParseFromString(*bytes)) return bytes->clear();
  storage::v1::RedriveCommand& redrive = *command.mutable_redrive();
  const int done = redrive.task_ids_size() - static_cast<int>(result.redrive().left());
  redrive.mutable_task_ids()->DeleteSubrange(0, std::max(done, 0));
  redrive.set_part(redrive.part() + 1);
  redrive.set_redriven_before(redrive.redriven_before() + static_cast<uint32_t>(result.redrive().redriven()));
  *bytes = command.SerializeAsString();
}

// Finds the dead letters. Sets *command to redrive them, unless the caller only wants to count them.
grpc::Status FindDead(ApiEnv* env, const storage::v1::TaskQuery& query, const v1::RedriveTasksRequest& request,
                      v1::RedriveTasksResponse* response, std::string* command) {
  const absl::StatusOr<storage::v1::TaskPage> page = env->backend->reads().ListTasks(query);
  if (!page.ok()) return ReadError(page.status(), query.queue());
  response->set_next_page_token(TokenOf(page->next()));
  if (!request.dry_run()) {
    *command = RedriveFound(request, env->settings, *page);
    return grpc::Status::OK;
  }
  const absl::StatusOr<QueueStatsPage> stats = env->backend->reads().GetQueue(query.queue());
  if (!stats.ok()) return ReadError(stats.status(), query.queue());
  response->set_redriven(static_cast<uint64_t>(page->tasks_size()));
  if (!request.task_ids().empty() && IsEmpty(request.filter())) {
    storage::v1::TaskQuery named = query;
    named.clear_states();
    const absl::StatusOr<storage::v1::TaskPage> known = env->backend->reads().ListTasks(named);
    if (!known.ok()) return ReadError(known.status(), query.queue());
    response->set_not_dead(static_cast<uint64_t>(known->tasks_size() - page->tasks_size()));
    response->set_not_found(static_cast<uint64_t>(query.task_ids_size() - known->tasks_size()));
  }
  response->set_dead(stats->queues.front().dead);
  return grpc::Status::OK;
}

grpc::ServerUnaryReactor* GetQueueStats(const Arrival& arrival, const v1::GetQueueStatsRequest& request,
                                        std::string&& queue, v1::GetQueueStatsResponse* response) {
  const bool monitors_only = Authorize(arrival.permit.caller, security::Permission::kAdmin, queue).has_value();
  const Ids ids = monitors_only ? Ids::kHidden : Ids::kShown;
  return ReadCall::Start(arrival, request.consistency(), [env = arrival.env, queue, ids, response](std::string*) {
    return ReadQueue(*env, queue, ids, response);
  });
}

grpc::ServerUnaryReactor* ListQueues(const Arrival& arrival, const v1::ListQueuesRequest& request, uint32_t&& page_size,
                                     v1::ListQueuesResponse* response) {
  return ReadCall::StartView(arrival, request.consistency(), response,
                             [env = arrival.env, &request, page_size, response](std::string*) {
                               return ReadQueues(*env, request.page_token(), page_size, response);
                             });
}

grpc::ServerUnaryReactor* GetTask(const Arrival& arrival, const v1::GetTaskRequest& request, std::string&& queue,
                                  v1::GetTaskResponse* response) {
  return ReadCall::StartView(arrival, request.consistency(), response,
                             [env = arrival.env, &request, queue, response](std::string*) {
                               return ReadTask(*env, queue, request, response);
                             });
}

Refusal PlanListing(const v1::ListTasksRequest& request, const ApiSettings&, storage::v1::TaskQuery* query) {
  return PlanListTasks(request, query);
}

grpc::ServerUnaryReactor* ListTasks(const Arrival& arrival, const v1::ListTasksRequest& request,
                                    storage::v1::TaskQuery&& query, v1::ListTasksResponse* response) {
  return ReadCall::StartView(
      arrival, request.consistency(), response,
      [env = arrival.env, query, response](std::string*) { return ReadTasks(*env, query, response); });
}

struct RedrivePlan {
  std::string command;  // empty: the tasks must be found first
  storage::v1::TaskQuery query;
};

grpc::ServerUnaryReactor* RedriveTasks(const Arrival& arrival, const v1::RedriveTasksRequest& request,
                                       RedrivePlan&& plan, v1::RedriveTasksResponse* response) {
  const auto answer = [queue = plan.query.queue(), response](const storage::v1::CommandResult& result) {
    return AnswerRedrive(queue, result, response);
  };
  if (!plan.command.empty()) return StartCommand(arrival, CommandClass::kFollowUp, std::move(plan.command), answer);
  const auto find = [env = arrival.env, query = plan.query, &request, response](std::string* made) {
    return FindDead(env, query, request, response, made);
  };
  if (!request.to_queue().empty()) return ReadCall::StartInParts(arrival, find, answer, &NextPart);
  return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, find, answer);
}

// For the checks that need no settings.
template <auto kCheck, typename Request, typename Plan>
Refusal CheckOnly(const Request& request, const ApiSettings&, Plan* plan) {
  return kCheck(request, plan);
}

}  // namespace

void AddAdminMethods(EntryService* service) {
  AddQueueChangeMethods(service);
  AddGroupMethods(service);
  AddCauseMethods(service);
  AddFailureMethods(service);
  AddFindMethods(service);
  AddHistoryMethods(service);
  service->Unary("GetQueueStats", &CheckOnly<&CheckGetQueueStats>, &GetQueueStats);
  service->Unary("ListQueues", &CheckOnly<&CheckListQueues>, &ListQueues);
  service->Unary("GetTask", &CheckOnly<&CheckGetTask>, &GetTask);
  service->Unary("ListTasks", &PlanListing, &ListTasks);
  service->Unary("CancelTasks", &PlanChange<storage::v1::TASK_STATE_UNSPECIFIED>,
                 &ChangeTasks<v1::CancelTasksRequest, v1::CancelTasksResponse>);
  service->Unary("ReleaseTasks", &PlanChange<storage::v1::TASK_STATE_LEASED>,
                 &ChangeTasks<v1::ReleaseTasksRequest, v1::ReleaseTasksResponse>);
  service->Unary("RunTasks", &PlanChange<storage::v1::TASK_STATE_DELAYED>,
                 &ChangeTasks<v1::RunTasksRequest, v1::RunTasksResponse>);
  service->Unary("EraseTasks", &PlanErase, &ChangeTasks<v1::EraseTasksRequest, v1::EraseTasksResponse>);
  const auto plan_redrive = [](const v1::RedriveTasksRequest& request, const ApiSettings& settings, RedrivePlan* plan) {
    return PlanRedrive(request, settings, &plan->command, &plan->query);
  };
  service->Unary("RedriveTasks", plan_redrive, &RedriveTasks);
}

}  // namespace fila::api
