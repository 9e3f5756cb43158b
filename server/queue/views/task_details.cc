#include "server/queue/views/task_details.h"

#include <algorithm>
#include <vector>

#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/row_options.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

storage::v1::AttemptEnd ToProto(AttemptEnd end) {
  switch (end) {
    case AttemptEnd::kExpired:
      return storage::v1::ATTEMPT_END_EXPIRED;
    case AttemptEnd::kNacked:
      return storage::v1::ATTEMPT_END_NACKED;
    case AttemptEnd::kTooLate:
      return storage::v1::ATTEMPT_END_TOO_LATE;
    case AttemptEnd::kTimedOut:
      return storage::v1::ATTEMPT_END_TIMED_OUT;
  }
  return storage::v1::ATTEMPT_END_UNSPECIFIED;
}

storage::v1::AttemptDetails* ShowAttempt(const AttemptRow& row, storage::v1::TaskDetails* task) {
  storage::v1::AttemptDetails* attempt = task->add_attempts();
  attempt->set_attempt(row.attempt);
  attempt->set_worker_id(row.worker_id.data(), row.worker_id.size());
  attempt->set_leased_us(row.leased_us);
  attempt->set_ended_us(row.ended_us);
  attempt->set_end(ToProto(row.end));
  attempt->set_reason(row.reason.data(), row.reason.size());
  if (row.progress.has_value()) FillProgress(*row.progress, attempt->mutable_progress());
  return attempt;
}

}  // namespace

storage::v1::TaskPage StartPage(const Table& table, const QueueRow& queue) {
  const AppliedState applied = ReadApplied(table);
  storage::v1::TaskPage page;
  page.set_index(applied.index);
  page.set_cluster_time_us(applied.cluster_time_us);
  page.set_applied_us(applied.cluster_time_us);
  page.set_queue_number(queue.number);
  return page;
}

void FillAttempts(const Table& table, TaskPlace place, Attempts which, storage::v1::TaskDetails* task) {
  std::string bytes;
  const std::vector<AttemptRow> attempts = FindAttempts(table, place, &bytes);
  const size_t from = which == Attempts::kLast && !attempts.empty() ? attempts.size() - 1 : 0;
  for (size_t i = from; i < attempts.size(); ++i) {
    const AttemptRow& row = attempts[i];
    storage::v1::AttemptDetails* attempt = ShowAttempt(row, task);
    if (which == Attempts::kAllWithTraces) attempt->set_stack_trace(FindStackTrace(table, place, row));
  }
}

void FillFailure(const Table& table, uint32_t queue, const TaskRow& row, storage::v1::TaskDetails* task) {
  std::string bytes;
  const std::vector<AttemptRow> attempts = FindAttempts(table, {queue, row.sequence}, &bytes);
  if (attempts.empty()) return;
  ShowAttempt(attempts.back(), task);
  const auto first = std::find_if(attempts.begin(), attempts.end() - 1, [&row](const AttemptRow& attempt) {
    return row.state != TaskState::kDead && attempt.attempt > row.attempts_forgiven;
  });
  task->set_failing_since_us(first->ended_us);
}

void FillContent(std::string_view content, storage::v1::TaskDetails* task) {
  TakeTrace(&content, task);
  const std::string_view payload = ReadContent(content, [&](std::string_view name, std::string_view value) {
    storage::v1::Header* header = task->add_headers();
    header->set_name(name.data(), name.size());
    header->set_value(value.data(), value.size());
  });
  task->mutable_payload()->assign(payload);
}

void FillContent(std::string_view content, const storage::v1::TaskQuery& query, storage::v1::TaskDetails* task) {
  if (query.payload_bytes_max() != 0) {
    const std::string_view payload = ReadContent(content, [](auto, auto) {});
    task->set_payload(payload.data(), std::min<size_t>(payload.size(), query.payload_bytes_max()));
    task->set_payload_bytes(payload.size());
  }
  if (query.with_content()) FillContent(content, task);
}

void FillTask(const Table& table, std::string_view task_id, const TaskRow& row, storage::v1::TaskDetails* task) {
  std::string bytes;
  const LaneRow lane = LaneOf(table, row, &bytes);
  task->set_priority(lane.priority);
  task->set_group(lane.group.data(), lane.group.size());
  task->set_expires_us(row.expires_us);
  task->set_task_id(task_id.data(), task_id.size());
  task->set_state(StateOf(row));
  task->set_attempt(row.attempt);
  task->set_enqueued_us(row.enqueued_us);
  task->set_enqueue_index(row.index);
  task->set_due_us(row.due_us);
  task->set_place(row.sequence);
  task->set_token(row.token);
  CopyOptionsToDetails(row, task);
  task->set_content_bytes(row.content_bytes);
  task->set_snoozes(row.snoozes);
  task->set_retrying(IsRetriedAfterFailure(row));
  if (row.snoozes != 0 && row.state != TaskState::kEnded) task->set_snooze_reason(row.snooze_reason);
  if (!row.replace_key.empty()) task->set_replace_key(row.replace_key);
  if (row.state != TaskState::kEnded) task->set_set(FindSetName(table, row.member_of));
  if (row.state != TaskState::kLeased) return;
  task->set_worker_id(row.worker_id.data(), row.worker_id.size());
  if (row.progress.has_value()) FillProgress(*row.progress, task->mutable_progress());
}

void FillResult(const TaskRow& row, storage::v1::TaskDetails* task) {
  task->set_result(row.result.data(), row.result.size());
  task->set_result_problem(row.result_problem.data(), row.result_problem.size());
}

void FillRemoval(const TaskRow& row, storage::v1::TaskDetails* task) {
  task->set_too_late(row.dropped);
  if (row.removal == Removal::kPurged) task->set_removal(storage::v1::KEPT_END_PURGED);
  if (row.removal == Removal::kRetention) task->set_removal(storage::v1::KEPT_END_RETENTION);
  task->set_replaced_by(row.replaced_by.data(), row.replaced_by.size());
}

bool Wants(const storage::v1::TaskQuery& query, storage::v1::TaskState state) {
  return query.states().empty() ||
         std::find(query.states().begin(), query.states().end(), state) != query.states().end();
}

bool NeedsContent(const storage::v1::TaskQuery& query) {
  return query.with_content() || query.payload_bytes_max() != 0 || !query.headers().empty();
}

bool HasHeaders(const storage::v1::TaskQuery& query, std::string_view content) {
  int found = 0;
  ReadContent(content, [&](std::string_view name, std::string_view value) {
    found += static_cast<int>(std::count_if(query.headers().begin(), query.headers().end(), [&](const auto& wanted) {
      return wanted.name() == name && wanted.value() == value;
    }));
  });
  return found == query.headers_size();
}

}  // namespace fila::queue
