#include "server/frontend/shared/requests/admin_validation.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/text/number.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/option_plan.h"
#include "server/frontend/shared/requests/preview.h"

namespace fila::api {
namespace {

// The token of a page of tasks is the place of its first one.
Refusal ReadPageToken(const std::string& token, std::string field, storage::v1::TaskQuery* query) {
  const std::optional<uint64_t> from = ParseNumber(token, std::numeric_limits<uint64_t>::max());
  if (!token.empty() && !from.has_value()) return BadPageToken(std::move(field));
  query->set_from(from.value_or(0));
  return std::nullopt;
}

Refusal CopyTaskIds(const google::protobuf::RepeatedPtrField<std::string>& from, const std::string& field,
                    google::protobuf::RepeatedPtrField<std::string>* to) {
  if (from.size() > kTasksPerRequestMax) {
    return BadField(field, "TASK_IDS_TOO_MANY", absl::StrCat("must be 0-1,000 ids, not ", from.size(), "; split them"));
  }
  for (int i = 0; i < from.size(); ++i) {
    if (!IsTaskId(from[i])) return BadTaskId(absl::StrCat(field, "[", i, "]"));
    to->Add()->assign(from[i]);
  }
  return std::nullopt;
}

template <typename Request>
Refusal CheckQueueAndTaskId(const Request& request) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (!IsTaskId(request.task_id())) return BadTaskId("task_id");
  return std::nullopt;
}

template <typename Request>
Refusal CheckNamedTask(const Request& request, std::string* queue) {
  if (Refusal refusal = CheckQueueAndTaskId(request)) return refusal;
  *queue = QueueOrDefault(request.queue());
  return CheckConsistency(request.consistency());
}

Refusal CheckMaxCauses(uint32_t max_causes) {
  if (max_causes <= kPageSizeMax) return std::nullopt;
  return BadField("max_causes", "MAX_CAUSES_OUT_OF_RANGE", "must be 1-1,000; 0 means 100");
}

constexpr uint64_t kMovedBytesMax = kAnswerBytesMax;  // by one command: another queue gets copies of the payloads

// Everything except which tasks.
storage::v1::Command RedriveOf(const v1::RedriveTasksRequest& request, const ApiSettings& settings) {
  storage::v1::Command made;
  storage::v1::RedriveCommand* redrive = made.mutable_redrive();
  redrive->set_request_id(request.request_id().empty() ? MakeUuid() : request.request_id());
  redrive->set_queue(QueueOrDefault(request.queue()));
  if (request.rate() > 0) redrive->set_interval_us(std::llround(1e6 / request.rate()));
  if (!request.to_queue().empty() && request.to_queue() != redrive->queue()) {
    FillCommand(request.to_queue(), settings, redrive->mutable_to());
    redrive->set_max_bytes(kMovedBytesMax);
  }
  return made;
}

}  // namespace

Refusal CheckPageSize(uint32_t page_size) {
  if (page_size <= kPageSizeMax) return std::nullopt;
  return BadField("page_size", "PAGE_SIZE_OUT_OF_RANGE", "must be 1-1,000; 0 means 100");
}

Error BadPageToken(std::string field) {
  return BadField(std::move(field), "PAGE_TOKEN_INVALID", "must be empty or the next_page_token of an answer");
}

Refusal CheckConsistency(v1::ReadConsistency consistency) {
  if (v1::ReadConsistency_IsValid(consistency)) return std::nullopt;
  return BadField("consistency", "CONSISTENCY_INVALID",
                  "must be READ_CONSISTENCY_LINEARIZABLE (1) or READ_CONSISTENCY_LOCAL (2), or absent");
}

Refusal CheckPageOfNames(uint32_t asked, const std::string& token, v1::ReadConsistency consistency,
                         uint32_t* page_size) {
  if (Refusal refusal = CheckPageSize(asked)) return refusal;
  if (!token.empty() && !IsQueueName(token)) return BadPageToken("page_token");
  *page_size = asked == 0 ? kPageSizeDefault : asked;
  return CheckConsistency(consistency);
}

Refusal CheckGetQueueStats(const v1::GetQueueStatsRequest& request, std::string* queue) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (Refusal refusal = CheckConsistency(request.consistency())) return refusal;
  *queue = QueueOrDefault(request.queue());
  return std::nullopt;
}

Refusal CheckListQueues(const v1::ListQueuesRequest& request, uint32_t* page_size) {
  return CheckPageOfNames(request.page_size(), request.page_token(), request.consistency(), page_size);
}

Refusal CheckGetTask(const v1::GetTaskRequest& request, std::string* queue) { return CheckNamedTask(request, queue); }

Refusal CheckGetTaskStatus(const v1::GetTaskStatusRequest& request, std::string* queue) {
  return CheckNamedTask(request, queue);
}

Refusal PlanRerun(const v1::RerunTaskRequest& request, const ApiSettings&, std::string* new_task_id) {
  if (Refusal refusal = CheckQueueAndTaskId(request)) return refusal;
  if (Refusal refusal = CheckRequestId(request.request_id())) return refusal;
  *new_task_id = request.new_task_id().empty() ? MakeUuid() : request.new_task_id();
  if (!IsTaskId(*new_task_id)) return BadTaskId("new_task_id");
  return std::nullopt;
}

std::string RerunOf(const std::string& queue, storage::v1::TaskDetails kept, const std::string& new_task_id,
                    std::string_view request_id, const ApiSettings& settings) {
  storage::v1::Command made;
  FillCommand(queue, settings, made.mutable_enqueue());
  storage::v1::TaskToAdd* task = made.mutable_enqueue()->add_tasks();
  task->set_task_id(new_task_id);
  task->set_request(HashOfRequestId(request_id));
  task->set_payload(std::move(*kept.mutable_payload()));
  task->mutable_headers()->Swap(kept.mutable_headers());
  PlanOptionsOfRerun(kept, task);
  return made.SerializeAsString();
}

Refusal PlanListTasks(const v1::ListTasksRequest& request, storage::v1::TaskQuery* query) {
  // Ignoring a field would list other tasks than the caller has asked for.
  if (!v1::ListTasksRequest::GetReflection()->GetUnknownFields(request).empty()) {
    return BadField("request", "REQUEST_INVALID",
                    "has a field that this node doesn't know, such as `state`; choose tasks with `filter`");
  }
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (Refusal refusal = CopyFilter(request.filter(), "filter", Among::kEither, query)) return refusal;
  if (!request.task_id().empty()) {
    if (!query->has_history()) {
      return BadField("filter.states", "ONLY_IN_HISTORY", "must be TASK_STATE_ACKED (4) or CANCELLED (6) for task_id");
    }
    if (!IsTaskId(request.task_id())) return BadTaskId("task_id");
    query->add_task_ids(request.task_id());
  }
  if (Refusal refusal = CheckPageSize(request.page_size())) return refusal;
  if (Refusal refusal = ReadPageToken(request.page_token(), "page_token", query)) return refusal;
  if (Refusal refusal = CheckConsistency(request.consistency())) return refusal;
  query->set_queue(QueueOrDefault(request.queue()));
  query->set_max_tasks(request.page_size() == 0 ? kPageSizeDefault : request.page_size());
  query->set_with_content(request.with_payload());
  query->set_with_holds(!query->has_history());
  if (request.with_preview()) query->set_payload_bytes_max(kPreviewBytes + 1);
  return std::nullopt;
}

Refusal PlanListCauses(const v1::ListCausesRequest& request, const ApiSettings&, storage::v1::TaskQuery* query) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  const auto is_retrying = [](int state) { return state == v1::TASK_STATE_RETRYING; };
  if (!std::ranges::all_of(request.filter().states(), is_retrying) || !request.filter().cause().empty()) {
    return BadField("filter.states", "STATES_NOT_ALLOWED",
                    "must be empty for dead letters, or TASK_STATE_RETRYING (8); and cause must be empty");
  }
  if (Refusal refusal = CopyFilter(request.filter(), "filter", Among::kDead, query)) return refusal;
  if (Refusal refusal = CheckMaxCauses(request.max_causes())) return refusal;
  query->set_queue(QueueOrDefault(request.queue()));
  query->set_with_causes(true);
  return CheckConsistency(request.consistency());
}

Refusal PlanListFailures(const v1::ListFailuresRequest& request, const ApiSettings&, storage::v1::TaskQuery* query) {
  v1::TaskFilter filter;
  filter.add_states(v1::TASK_STATE_RETRYING);
  filter.set_cause(request.cause());
  filter.set_group(request.group());
  *filter.mutable_ended_from() = request.ended_from();
  *filter.mutable_ended_before() = request.ended_before();
  if (Refusal refusal = CopyConditions(filter, Among::kUnfinished, query)) return refusal;
  if (Refusal refusal = CheckMaxCauses(request.max_causes())) return refusal;
  query->clear_retrying();
  query->set_with_causes(true);
  return CheckConsistency(request.consistency());
}

Refusal CheckFindTask(const v1::FindTaskRequest& request, std::string* task_id) {
  if (!IsTaskId(request.task_id())) return BadTaskId("task_id");
  *task_id = request.task_id();
  return CheckConsistency(request.consistency());
}

Refusal PlanListGroups(const v1::ListGroupsRequest& request, const ApiSettings&, v1::ListGroupsRequest* plan) {
  // With all_queues, the queue is ignored, because the HTTP route can't leave it out.
  if (Refusal refusal = request.all_queues() ? std::nullopt : CheckQueue(request.queue())) return refusal;
  if (request.all_queues() && request.group().empty()) {
    return BadField("group", "GROUP_INVALID", "must not be empty with all_queues");
  }
  if (request.max_groups() > kPageSizeMax) {
    return BadField("max_groups", "MAX_GROUPS_OUT_OF_RANGE",
                    absl::StrCat("must be 0-1,000, not ", request.max_groups()));
  }
  if (Refusal refusal = CheckName(request.group(), kGroupBytesMax, "group", "GROUP_INVALID")) return refusal;
  const bool has_pages = request.by_name() && (request.group().empty() || request.all_queues());
  if (!request.page_token().empty() && !has_pages) return BadPageToken("page_token");
  *plan = request;
  plan->set_queue(QueueOrDefault(request.queue()));
  if (request.max_groups() == 0) plan->set_max_groups(kPageSizeDefault);
  return CheckConsistency(request.consistency());
}

Refusal PlanSelection(const std::string& queue, const v1::TaskSelection& selection, storage::v1::TaskQuery* query,
                      Among among) {
  if (Refusal refusal = CheckQueue(queue)) return refusal;
  if (selection.task_ids().empty() && !selection.has_filter()) {
    return BadField("selection", "SELECTION_EMPTY",
                    "must have task_ids or a filter; an empty filter matches every task");
  }
  if (Refusal refusal = CopyTaskIds(selection.task_ids(), "selection.task_ids", query->mutable_task_ids()))
    return refusal;
  std::sort(query->mutable_task_ids()->begin(), query->mutable_task_ids()->end());
  query->mutable_task_ids()->erase(std::unique(query->mutable_task_ids()->begin(), query->mutable_task_ids()->end()),
                                   query->mutable_task_ids()->end());
  if (Refusal refusal = CopyFilter(selection.filter(), "selection.filter", among, query)) return refusal;
  if (Refusal refusal = ReadPageToken(selection.page_token(), "selection.page_token", query)) return refusal;
  query->set_queue(QueueOrDefault(queue));
  query->set_max_tasks(kPageSizeMax);
  return std::nullopt;
}

Refusal PlanRedrive(const v1::RedriveTasksRequest& request, const ApiSettings& settings, std::string* command,
                    storage::v1::TaskQuery* query) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (request.max_tasks() > kRedriveTasksMax || (request.max_tasks() > 0 && !request.task_ids().empty())) {
    return BadField("max_tasks", "MAX_TASKS_OUT_OF_RANGE",
                    "must be 1-1,000, 0 means 1,000; with task_ids it must be 0");
  }
  if (Refusal r = CheckName(request.request_id(), kRequestIdBytesMax, "request_id", "REQUEST_ID_INVALID")) return r;
  if (Refusal r = CheckQueue(request.to_queue())) return InField("to", *std::move(r));
  if (!IsRate(request.rate())) return BadRate("rate");
  // A list of ids that happens to be empty must not mean all.
  if (request.task_ids().empty() && !request.has_filter() && request.max_tasks() == 0) {
    return BadField("task_ids", "SELECTION_EMPTY",
                    "must not be empty without a filter or max_tasks; for all dead letters, send an empty filter");
  }
  const auto is_dead = [](int state) { return state == v1::TASK_STATE_DEAD || state == v1::TASK_STATE_DEAD_OF_CAUSE; };
  if (!std::ranges::all_of(request.filter().states(), is_dead)) {
    return BadField("filter.states", "STATES_NOT_ALLOWED",
                    "must be empty or TASK_STATE_DEAD (5): only dead letters can be redriven");
  }
  if (Refusal r = CopyTaskIds(request.task_ids(), "task_ids", query->mutable_task_ids())) return r;
  if (Refusal r = CopyFilter(request.filter(), "filter", Among::kDead, query)) return r;
  if (Refusal r = ReadPageToken(request.page_token(), "page_token", query)) return r;
  query->set_queue(QueueOrDefault(request.queue()));
  query->set_max_tasks(request.max_tasks() == 0 ? kRedriveTasksMax : request.max_tasks());
  if (!request.to_queue().empty() && !request.dry_run()) query->set_max_bytes(kMovedBytesMax);
  const bool plain = !request.has_filter() && !request.dry_run() && request.to_queue().empty() && request.rate() == 0;
  if (!plain) return std::nullopt;
  storage::v1::Command made = RedriveOf(request, settings);
  *made.mutable_redrive()->mutable_task_ids() = request.task_ids();
  if (request.task_ids().empty()) made.mutable_redrive()->set_max_tasks(query->max_tasks());
  *command = made.SerializeAsString();
  return std::nullopt;
}

std::string RedriveFound(const v1::RedriveTasksRequest& request, const ApiSettings& settings,
                         const storage::v1::TaskPage& page) {
  storage::v1::Command made = RedriveOf(request, settings);
  for (const storage::v1::TaskDetails& task : page.tasks()) made.mutable_redrive()->add_task_ids(task.task_id());
  // So the outcome also counts those that are not dead.
  if (IsEmpty(request.filter()) && !request.task_ids().empty()) {
    *made.mutable_redrive()->mutable_task_ids() = request.task_ids();
  }
  made.mutable_redrive()->set_next(page.next());
  return made.SerializeAsString();
}

std::string CommandFor(const v1::CancelTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page) {
  storage::v1::Command made;
  storage::v1::CancelCommand* cancel = made.mutable_cancel();
  cancel->set_queue(query.queue());
  *cancel->mutable_states() = query.states();
  if (query.retrying() && query.states().empty()) {  // one that has died meanwhile stays a dead letter
    for (const auto state :
         {storage::v1::TASK_STATE_READY, storage::v1::TASK_STATE_LEASED, storage::v1::TASK_STATE_DELAYED}) {
      cancel->add_states(state);
    }
  }
  for (const storage::v1::TaskDetails& task : page.tasks()) {
    storage::v1::SeenTask* seen = cancel->add_tasks();
    seen->set_task_id(task.task_id());
    seen->set_place(task.place());
  }
  return made.SerializeAsString();
}

// The token names exactly the lease that was found.
std::string CommandFor(const v1::ReleaseTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page) {
  storage::v1::Command made;
  storage::v1::ReleaseCommand* release = made.mutable_release();
  release->set_queue(query.queue());
  release->set_by_holder(true);
  release->set_begun(true);
  for (const storage::v1::TaskDetails& task : page.tasks()) {
    storage::v1::Lease* lease = release->add_leases();
    lease->set_task_id(task.task_id());
    lease->set_token(task.token());
  }
  return made.SerializeAsString();
}

std::string CommandFor(const v1::RunTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page) {
  storage::v1::Command made;
  storage::v1::RunCommand* run = made.mutable_run();
  run->set_queue(query.queue());
  for (const storage::v1::TaskDetails& task : page.tasks()) {
    storage::v1::SeenTask* seen = run->add_tasks();
    seen->set_task_id(task.task_id());
    seen->set_place(task.place());
    seen->set_due_us(task.has_stored_due_us() ? task.stored_due_us() : task.due_us());
  }
  return made.SerializeAsString();
}

std::string CommandFor(const v1::EraseTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page) {
  storage::v1::Command made;
  storage::v1::EraseCommand* erase = made.mutable_erase();
  erase->set_queue(query.queue());
  erase->set_number(page.queue_number());
  for (const storage::v1::TaskDetails& task : page.tasks()) erase->add_tasks(task.kept().number());
  return made.SerializeAsString();
}

}  // namespace fila::api
