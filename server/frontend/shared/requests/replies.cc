#include "server/frontend/shared/requests/replies.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "common/cluster/ids.h"
#include "common/proto/proto_time.h"
#include "server/frontend/shared/requests/option_plan.h"
#include "server/frontend/shared/requests/validation.h"
#include "server/frontend/shared/requests/warnings.h"

namespace fila::api {

using storage::v1::EnqueueException;

namespace {

// Why a task was refused, unless it has another task's id or was in an atomic batch with such a task.
std::optional<Error> RefusalByQueue(const EnqueueException& exception, std::string_view group) {
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED) return QueuePaused();
  if (exception.exceeded_max_bytes() != 0) return TaskLargerThanQueue(exception.exceeded_max_bytes());
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL) return QueueFull();
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_GROUP_FULL) return GroupFull(group);
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN) return SetNotOpen();
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_OUTSIDE_SET) return TaskOutsideSet();
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED) return TaskIdEnded(EndedAs::kCancelled);
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD) return TaskIdEnded(EndedAs::kDead);
  return std::nullopt;
}

}  // namespace

void FillProgress(const storage::v1::Progress& from, v1::TaskProgress* to) {
  to->set_done(from.done());
  to->set_total(from.total());
  to->set_note(from.note());
}

EnqueueAnswers::EnqueueAnswers(const storage::v1::EnqueueOutcome& outcome)
    : outcome_(outcome), epoch_(ToString(Epoch{outcome.round(), NodeId{outcome.node()}})) {}

std::optional<Error> EnqueueAnswers::Next(uint32_t position, v1::Receipt* receipt, std::string_view group) {
  while (next_exception_ < outcome_.exceptions_size() && outcome_.exceptions(next_exception_).position() < position) {
    ++next_exception_;
  }
  receipt->set_replicas_synced(outcome_.replicas_synced());
  const auto& warnings = outcome_.warnings();
  const auto warning = std::partition_point(warnings.begin(), warnings.end(),
                                            [&](const auto& one) { return one.position() < position; });
  if (warning != warnings.end() && warning->position() == position) FillWarning(warning->kind(), receipt);
  if (next_exception_ == outcome_.exceptions_size() || outcome_.exceptions(next_exception_).position() != position) {
    receipt->set_epoch(epoch_);
    receipt->set_index(outcome_.index());
    return std::nullopt;
  }
  const EnqueueException& exception = outcome_.exceptions(next_exception_);
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED) return BatchAborted();
  if (exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT) return TaskIdConflict("");
  if (std::optional<Error> error = RefusalByQueue(exception, group)) return error;
  receipt->set_epoch(ToString(Epoch{exception.round(), NodeId{exception.node()}}));
  receipt->set_index(exception.index());
  receipt->set_duplicate(exception.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE);
  static_assert(static_cast<int>(v1::FirstTaskState_MAX) == static_cast<int>(storage::v1::TaskState_MAX),
                "both enums have the same values");
  receipt->set_first_state(static_cast<v1::FirstTaskState>(exception.first_state()));
  // Older rules take any call for a repeat, so its task would never run.
  const bool is_over = exception.first_state() == storage::v1::TASK_STATE_DEAD ||
                       exception.first_state() == storage::v1::TASK_STATE_CANCELLED;
  if (is_over && !exception.needs_no_run()) return VersionUnknown(kReusedIds);
  return std::nullopt;
}

namespace {

// An atomic batch fails with the error of the first task that can't be added. The others were refused only because of
// such tasks.
std::optional<Error> AtomicFailure(const EnqueuePlan& plan, const storage::v1::EnqueueOutcome& outcome) {
  for (const EnqueueException& exception : outcome.exceptions()) {
    if (std::optional<Error> error = RefusalByQueue(exception, plan.groups.At(exception.position()))) {
      if (exception.position() >= plan.queues.size()) return error;
      const std::string& queue = plan.queues[exception.position()];
      const std::string field = "tasks[" + std::to_string(exception.position()) + "]";
      error->message =
          "No task was added, because " + field + " can't go to the queue \"" + queue + "\". " + error->message;
      error->metadata.emplace_back("field", field);
      error->metadata.emplace_back("queue", queue);
      return error;
    }
    if (exception.kind() != storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT) continue;
    const bool known = exception.position() < plan.task_ids.size();
    Error error = TaskIdConflict(known ? plan.task_ids[exception.position()] : std::string());
    error.metadata.emplace_back("field", "tasks[" + std::to_string(exception.position()) + "].task_id");
    return error;
  }
  return std::nullopt;
}

}  // namespace

std::optional<Error> FillReceipt(const storage::v1::EnqueueOutcome& outcome, std::string task_id, v1::Receipt* receipt,
                                 std::string_view group) {
  std::optional<Error> error = EnqueueAnswers(outcome).Next(0, receipt, group);
  if (error && error->code == grpc::StatusCode::ALREADY_EXISTS) error->metadata.emplace_back("task_id", task_id);
  receipt->set_task_id(std::move(task_id));
  return error;
}

std::optional<Error> FillBatch(EnqueuePlan&& plan, const storage::v1::EnqueueOutcome& outcome,
                               v1::EnqueueBatchResponse* response) {
  if (plan.atomicity == Atomicity::kAllOrNothing) {
    if (std::optional<Error> error = AtomicFailure(plan, outcome)) return error;
  }
  EnqueueAnswers answers(outcome);
  const size_t tasks = plan.task_ids.size() + plan.refused.size();
  response->mutable_results()->Reserve(static_cast<int>(tasks));
  size_t next_refused = 0;
  uint32_t in_command = 0;
  for (uint32_t position = 0; position < tasks; ++position) {
    v1::EnqueueResult* one = response->add_results();
    if (next_refused < plan.refused.size() && plan.refused[next_refused].position == position) {
      *one->mutable_error() = ToRpcStatus(plan.refused[next_refused++].error);
      continue;
    }
    if (std::optional<Error> error = answers.Next(in_command, one->mutable_receipt(), plan.groups.At(in_command))) {
      *one->mutable_error() = ToRpcStatus(*error);
    } else {
      one->mutable_receipt()->set_task_id(std::move(plan.task_ids[in_command]));
    }
    ++in_command;
  }
  return std::nullopt;
}

namespace {

// The first answer to a request fits, but a repeat also has the checkpoints that were saved since. If so, the worker
// has got the first answer, and holds the tasks that are left out.
void CutToAnswer(v1::DequeueResponse* response) {
  size_t bytes = response->ByteSizeLong();
  while (bytes > kAnswerBytesMax && response->tasks_size() > 1) {
    bytes -= response->tasks().rbegin()->ByteSizeLong();
    response->mutable_tasks()->RemoveLast();
  }
}

}  // namespace

void FillDequeue(const std::string& queue, storage::v1::LeaseOutcome&& outcome, v1::DequeueResponse* response) {
  response->mutable_tasks()->Reserve(outcome.tasks_size());
  for (storage::v1::LeasedTaskOutcome& from : *outcome.mutable_tasks()) {
    v1::LeasedTask* to = response->add_tasks();
    to->set_queue(queue);
    to->set_task_id(std::move(*from.mutable_task_id()));
    to->set_payload(std::move(*from.mutable_payload()));
    for (storage::v1::Header& header : *from.mutable_headers()) {
      (*to->mutable_headers())[header.name()] = std::move(*header.mutable_value());
    }
    to->set_attempt(from.attempt());
    to->set_attempts_since_redrive(from.attempts_since_redrive());
    to->set_snoozes(from.snoozes());
    if (!from.checkpoint().empty()) to->set_checkpoint(std::move(*from.mutable_checkpoint()));
    if (!from.group().empty()) to->set_group(std::move(*from.mutable_group()));
    if (!from.webhook_id().empty()) to->set_webhook_id(std::move(*from.mutable_webhook_id()));
    to->set_priority(from.priority());
    to->set_no_reserve(from.no_reserve());
    to->set_last_attempt(from.last_attempt());
    *to->mutable_lease_duration() = ToProto(absl::Microseconds(from.lease_duration_us()));
    to->set_lease_token(from.token());
    *to->mutable_lease_deadline() = ToProto(absl::FromUnixMicros(from.deadline_us()));
    *to->mutable_enqueue_time() = ToProto(absl::FromUnixMicros(from.enqueued_us()));
    if (from.time_limit_us() != 0) *to->mutable_time_limit() = ToProto(absl::Microseconds(from.time_limit_us()));
    if (!from.set().empty()) to->set_set(std::move(*from.mutable_set()));
    if (from.traceparent().empty()) continue;
    to->set_traceparent(std::move(*from.mutable_traceparent()));
    to->set_tracestate(std::move(*from.mutable_tracestate()));
    to->set_deferred(from.deferred());
  }
  if (outcome.delivery() > 0) CutToAnswer(response);
}

void FillAttempt(const storage::v1::AttemptDetails& details, v1::Attempt* attempt) {
  attempt->set_attempt(details.attempt());
  attempt->set_worker_id(details.worker_id());
  *attempt->mutable_lease_time() = ToProto(absl::FromUnixMicros(details.leased_us()));
  *attempt->mutable_end_time() = ToProto(absl::FromUnixMicros(details.ended_us()));
  static_assert(static_cast<int>(v1::AttemptEnd_MAX) == static_cast<int>(storage::v1::AttemptEnd_MAX),
                "both enums have the same values");
  attempt->set_end(static_cast<v1::AttemptEnd>(details.end()));
  attempt->set_reason(ReasonOf(details));
  if (details.has_progress()) FillProgress(details.progress(), attempt->mutable_progress());
  attempt->set_stack_trace(details.stack_trace());
}

std::string ReasonOf(const storage::v1::AttemptDetails& attempt) {
  if (attempt.end() == storage::v1::ATTEMPT_END_EXPIRED && attempt.reason().empty()) return "lease expired";
  return attempt.end() == storage::v1::ATTEMPT_END_TOO_LATE ? kTooLateReason : attempt.reason();
}

void FillTask(const std::string& queue, const storage::v1::TaskDetails& details, int64_t cluster_time_us,
              v1::Task* task) {
  static_assert(static_cast<int>(v1::TASK_STATE_CANCELLED) == static_cast<int>(storage::v1::TaskState_MAX),
                "both enums have the same values");
  task->set_queue(queue);
  task->set_task_id(details.task_id());
  task->set_state(static_cast<v1::TaskState>(details.state()));
  task->set_attempt(details.attempt());
  *task->mutable_enqueue_time() = ToProto(absl::FromUnixMicros(details.enqueued_us()));
  task->set_worker_id(details.worker_id());
  // A task whose ttl ends during a delay keeps that time in its row.
  if (details.due_us() != 0 && details.state() != storage::v1::TASK_STATE_DEAD) {
    *task->mutable_due_time() = ToProto(absl::FromUnixMicros(details.due_us()));
  }
  FillOptions(details, task);
  if (details.expires_us() != 0) *task->mutable_expire_time() = ToProto(absl::FromUnixMicros(details.expires_us()));
  task->set_snoozes(details.snoozes());
  task->set_retrying(details.retrying());
  task->set_snooze_reason(details.snooze_reason());
  task->set_replaced_by(details.replaced_by());
  if (details.has_progress()) FillProgress(details.progress(), task->mutable_progress());
  const bool ended =
      details.state() == storage::v1::TASK_STATE_ENDED || details.state() == storage::v1::TASK_STATE_CANCELLED;
  if (!details.attempts().empty()) {
    FillAttempt(*details.attempts().rbegin(), task->mutable_last_attempt());
    task->mutable_last_attempt()->clear_stack_trace();
  }
  if (!ended) {
    const int64_t age_us = std::max<int64_t>(cluster_time_us - details.enqueued_us(), 0);
    *task->mutable_age() = ToProto(absl::Microseconds(details.has_age_us() ? details.age_us() : age_us));
  }
  if (details.replaced_by().empty() || details.has_kept()) task->set_end_reason(WhyCancelled(details));
  if (!details.has_kept()) return;
  const storage::v1::KeptDetails& kept = details.kept();
  task->set_history_number(kept.number());
  *task->mutable_end_time() = ToProto(absl::FromUnixMicros(kept.ended_us()));
  if (kept.leased_us() != 0) *task->mutable_lease_time() = ToProto(absl::FromUnixMicros(kept.leased_us()));
  if (kept.content_lost()) task->mutable_end_reason()->append("; its payload was not kept");
}

std::string WhyCancelled(const storage::v1::TaskDetails& task) {
  if (!task.replaced_by().empty()) return "replaced by task " + task.replaced_by();
  if (task.too_late()) return kTooLateReason;
  switch (task.has_kept() ? task.kept().end() : task.removal()) {
    case storage::v1::KEPT_END_CANCELLED:
      return "cancelled by a call";
    case storage::v1::KEPT_END_PURGED:
      return "its queue was purged";
    case storage::v1::KEPT_END_TOO_LATE:
      return kTooLateReason;
    case storage::v1::KEPT_END_RETENTION:
      return "a dead letter, dropped after the queue's dead_letter_retention";
    default:
      return "";
  }
}

v1::AckStatus ToAckStatus(storage::v1::LeaseStatus status) {
  switch (status) {
    case storage::v1::LEASE_STATUS_OK:
      return v1::ACK_STATUS_OK;
    case storage::v1::LEASE_STATUS_ALREADY_DONE:
      return v1::ACK_STATUS_ALREADY_DONE;
    case storage::v1::LEASE_STATUS_STALE:
      return v1::ACK_STATUS_STALE_LEASE;
    case storage::v1::LEASE_STATUS_NOT_FOUND:
      return v1::ACK_STATUS_NOT_FOUND;
    default:
      return v1::ACK_STATUS_UNSPECIFIED;
  }
}

namespace {

template <typename Request, typename Response>
bool FillResults(const Request& request, const storage::v1::LeaseUpdateOutcome& outcome, Response* response) {
  const auto& updates = outcome.updates();
  if (updates.size() != request.leases_size()) return false;
  response->mutable_results()->Reserve(updates.size());
  for (int i = 0; i < updates.size(); ++i) {
    auto* one = response->add_results();
    one->set_task_id(request.leases(i).task_id());
    one->set_status(ToAckStatus(updates[i].status()));
    if constexpr (std::is_same_v<Response, v1::AckResponse>) {
      if (IsDone(one->status())) one->set_result_problem(ProblemWithResult(request.leases(i)));
    }
    if constexpr (std::is_same_v<Response, v1::NackResponse>) one->set_dead(updates[i].dead());
    if constexpr (std::is_same_v<Response, v1::ExtendLeaseResponse>) {
      if (updates[i].status() == storage::v1::LEASE_STATUS_OK) {
        *one->mutable_lease_deadline() = ToProto(absl::FromUnixMicros(updates[i].deadline_us()));
        if (request.leases(i).has_checkpoint()) one->set_checkpoint_saved(true);
      }
    }
  }
  return true;
}

}  // namespace

bool FillLeaseUpdate(const v1::AckRequest& request, const storage::v1::LeaseUpdateOutcome& outcome,
                     v1::AckResponse* response) {
  return FillResults(request, outcome, response);
}

bool FillLeaseUpdate(const v1::NackRequest& request, const storage::v1::LeaseUpdateOutcome& outcome,
                     v1::NackResponse* response) {
  return FillResults(request, outcome, response);
}

bool FillLeaseUpdate(const v1::ExtendLeaseRequest& request, const storage::v1::LeaseUpdateOutcome& outcome,
                     v1::ExtendLeaseResponse* response) {
  return FillResults(request, outcome, response);
}

}  // namespace fila::api
