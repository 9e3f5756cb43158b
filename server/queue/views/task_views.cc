// Reads tasks for operators: one with all its attempts, or those that match a query.
#include <algorithm>
#include <utility>

#include "common/base/invariant.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/cause.h"
#include "server/queue/views/failed_tasks.h"
#include "server/queue/views/history_views.h"
#include "server/queue/views/task_details.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

// Whether a task is wanted, by everything but its lane and headers.
bool Matches(const storage::v1::TaskQuery& query, const TaskRow& row, int64_t now_us) {
  if (row.state == TaskState::kEnded || !Wants(query, StateOf(row))) return false;
  if (query.retrying() && !IsRetriedAfterFailure(row)) return false;
  if (!query.worker_id().empty() && row.worker_id != query.worker_id()) return false;
  const int64_t age_us = std::max<int64_t>(now_us - row.enqueued_us, 0);
  return age_us >= query.min_age_us() && (query.max_age_us() == 0 || age_us <= query.max_age_us());
}

bool HasCause(const storage::v1::CauseFilter& wanted, const storage::v1::TaskDetails& task, uint64_t place) {
  const int64_t died_us = task.attempts().empty() ? 0 : task.attempts(0).ended_us();
  return task.cause().kind() == wanted.kind() && died_us <= wanted.until_us() && place < wanted.before_place();
}

bool FailedInSpan(const storage::v1::TaskQuery& query, const storage::v1::TaskDetails& task) {
  const int64_t last_us = task.attempts().empty() ? 0 : task.attempts(0).ended_us();
  return last_us >= query.failed_from_us() &&
         (query.failed_before_us() == 0 || task.failing_since_us() < query.failed_before_us());
}

// The tasks that may be wanted. Most tasks of a long queue are ready, and those past its head certainly are.
PlacedTasks FindCandidates(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query) {
  if (std::optional<PlacedTasks> failed = FindFailed(table, queue, query)) return *std::move(failed);
  const uint64_t line_to = Wants(query, storage::v1::TASK_STATE_READY) && !query.retrying() ? kNoSequence : queue.head;
  const uint64_t from = std::max({query.from(), queue.oldest, queue.removed_below});
  return FindPlaced(table, queue.number, {.from = from, .to = kNoSequence, .line_to = line_to}, kTasksReadMax);
}

// Adds a task to a page if it is wanted.
class PageFiller {
 public:
  PageFiller(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query,
             storage::v1::TaskPage* page)
      : table_(table),
        queue_(queue),
        query_(query),
        now_us_(query.has_cause() || query.with_causes() ? query.now_us()
                                                         : std::max(query.now_us(), page->cluster_time_us())),
        page_(page) {}

  bool full() const {
    return content_bytes_ >= kContentBytesMax || (query_.max_bytes() != 0 && chosen_bytes_ >= query_.max_bytes());
  }

  // `content`: empty if the caller does not have it.
  void Add(std::string_view task_id, const TaskRow& row, std::string_view content = {}) {
    if (!Matches(query_, row, now_us_) || !IsInLane(row)) return;
    storage::v1::TaskDetails found;
    const bool by_cause = query_.has_cause() || query_.with_causes();
    const bool by_failure = by_cause || query_.failed_from_us() != 0 || query_.failed_before_us() != 0;
    if (by_failure) {
      FillFailure(table_, queue_.number, row, &found);
      if (!FailedInSpan(query_, found)) return;
    }
    if (by_cause) {
      *found.mutable_cause() = CauseOf(found);
      if (query_.has_cause() && !HasCause(query_.cause(), found, row.sequence)) return;
    }
    if (NeedsContent(query_)) {
      if (content.empty()) content = FindContent(table_, queue_.number, row, &key_, &content_);
      content_bytes_ += content.size();
      if (!HasHeaders(query_, content)) return;
    }
    chosen_bytes_ += row.content_bytes;
    FillTask(table_, task_id, row, &found);
    if (!by_failure && (row.attempt > 0 || row.state == TaskState::kDead)) {
      FillAttempts(table_, {queue_.number, row.sequence}, Attempts::kLast, &found);
    }
    FillContent(content, query_, &found);
    *page_->add_tasks() = std::move(found);
  }

 private:
  bool IsInLane(const TaskRow& row) {
    if (!query_.has_priority() && query_.group().empty()) return true;
    const LaneRow lane = LaneOf(table_, row, &content_);
    return (!query_.has_priority() || lane.priority == query_.priority()) &&
           (query_.group().empty() || lane.group == query_.group());
  }

  const Table& table_;
  const QueueRow& queue_;
  const storage::v1::TaskQuery& query_;
  const int64_t now_us_;
  storage::v1::TaskPage* page_;
  size_t content_bytes_ = 0;  // that were read
  uint64_t chosen_bytes_ = 0;
  std::string key_;
  std::string content_;
};

}  // namespace

void FillProgress(const ProgressRow& row, storage::v1::Progress* progress) {
  progress->set_done(row.done);
  progress->set_total(row.total);
  progress->set_note(row.note.data(), row.note.size());
}

std::optional<storage::v1::TaskPage> ReadTask(const Table& table, std::string_view queue, std::string_view task_id) {
  const std::optional<QueueRow> of = FindQueue(table, queue);
  if (!of.has_value()) return std::nullopt;
  storage::v1::TaskPage page = StartPage(table, *of);
  std::string key;
  std::string bytes;
  TaskRow row;
  if (!FindTask(table, *of, task_id, &key, &bytes, &row)) return page;
  storage::v1::TaskDetails* task = page.add_tasks();
  FillTask(table, task_id, row, task);
  if (row.state == TaskState::kEnded) {
    FillResult(row, task);
    FillRemoval(row, task);
    return page;
  }
  FillAttempts(table, {of->number, row.sequence}, Attempts::kAllWithTraces, task);
  task->set_checkpoint(row.checkpoint);
  std::string content;
  FillContent(FindContent(table, of->number, row, &key, &content), task);
  return page;
}

std::optional<storage::v1::TaskPage> ReadTasks(const Table& table, const storage::v1::TaskQuery& query) {
  const std::optional<QueueRow> queue = FindQueue(table, query.queue());
  if (!queue.has_value()) return std::nullopt;
  if (query.has_history()) return ReadHistory(table, *queue, query);
  storage::v1::TaskPage page = StartPage(table, *queue);
  const Meter meter(table);
  PageFiller filler(meter, *queue, query, &page);
  std::string key;
  std::string bytes;
  TaskRow row;
  for (const std::string& task_id : query.task_ids()) {
    if (meter.work().Reaches(kBudget)) {
      page.set_ids_left(page.ids_left() + 1);
    } else if (FindTask(meter, *queue, task_id, &key, &bytes, &row)) {
      filler.Add(task_id, row);
    }
  }
  if (!query.task_ids().empty()) return page;
  const PlacedTasks candidates = FindCandidates(table, *queue, query);
  for (const PlacedTask& task : candidates.tasks) {
    if (query.has_cause() && task.sequence >= query.cause().before_place()) return page;
    if (filler.full() || static_cast<uint32_t>(page.tasks_size()) == query.max_tasks()) {
      page.set_next(task.sequence);
      return page;
    }
    page.set_looked_at(page.looked_at() + 1);
    // The scan has brought short contents along. Looking at them first saves the lookup of most tasks.
    const std::string_view content = task.first_row.empty() ? std::string_view() : ContentIn(task.first_row);
    if (!content.empty() && !HasHeaders(query, content)) continue;
    if (task.in_line && task.sequence >= queue->head) {
      filler.Add(task.task_id, TaskIn(task.first_row), content);
    } else if (FindTask(table, *queue, task.task_id, &key, &bytes, &row)) {
      filler.Add(task.task_id, row, content);
    }
  }
  if (candidates.next != kNoSequence) page.set_next(candidates.next);
  return page;
}

}  // namespace fila::queue
