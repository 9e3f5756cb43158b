// Reads tasks for operators: one with all its attempts, or those that match a query.
#include <algorithm>
#include <utility>

#include "common/invariant.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/views.h"

namespace fila::queue {
namespace {

// The limits for one page of tasks, because nothing is applied while it is read.
constexpr size_t kTasksReadMax = 1000;
constexpr size_t kContentBytesMax = 2 << 20;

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

void FillAttempts(const Table& table, uint32_t queue, uint64_t sequence, size_t attempts_max,
                  storage::v1::TaskDetails* task) {
  std::string key;
  std::string bytes;
  if (!table.Get(SequenceKey(RowKind::kAttempts, queue, sequence, &key), &bytes)) return;
  const std::vector<AttemptRow> attempts = DecodeAttempts(bytes);
  const size_t from = attempts.size() - std::min(attempts.size(), attempts_max);
  for (size_t i = from; i < attempts.size(); ++i) {
    const AttemptRow& row = attempts[i];
    storage::v1::AttemptDetails* attempt = task->add_attempts();
    attempt->set_attempt(row.attempt);
    attempt->set_worker_id(row.worker_id.data(), row.worker_id.size());
    attempt->set_leased_us(row.leased_us);
    attempt->set_ended_us(row.ended_us);
    attempt->set_end(ToProto(row.end));
    attempt->set_reason(row.reason.data(), row.reason.size());
    if (row.progress.has_value()) FillProgress(*row.progress, attempt->mutable_progress());
  }
}

void FillContent(std::string_view content, storage::v1::TaskDetails* task) {
  TakeTrace(&content, task);
  const std::string_view payload = ReadContent(content, [&](std::string_view name, std::string_view value) {
    storage::v1::Header* header = task->add_headers();
    header->set_name(name.data(), name.size());
    header->set_value(value.data(), value.size());
  });
  task->set_payload(payload.data(), payload.size());
}

void FillPayloadStart(std::string_view content, size_t bytes_max, storage::v1::TaskDetails* task) {
  const std::string_view payload = ReadContent(content, [](auto, auto) {});
  task->set_payload(payload.data(), std::min(payload.size(), bytes_max));
  task->set_payload_bytes(payload.size());
}

// The lane of a task; empty if it has none.
LaneRow LaneOf(const Table& table, const TaskRow& row, std::string* bytes) {
  std::string key;
  if (row.lane == 0 || !table.Get(NumberKey(RowKind::kLane, row.lane, &key), bytes)) return {};
  return DecodeLane(*bytes);
}

// Fills in everything but attempts and content.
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
  task->set_due_us(row.due_us);
  task->set_place(row.sequence);
  task->set_token(row.token);
  task->set_time_limit_us(row.time_limit_us);
  task->set_content_bytes(row.content_bytes);
  task->set_snoozes(row.snoozes);
  if (row.snoozes != 0 && row.state != TaskState::kEnded) task->set_snooze_reason(row.snooze_reason);
  if (!row.replace_key.empty()) task->set_replace_key(row.replace_key);
  if (row.state != TaskState::kEnded) task->set_set(FindSetName(table, row.member_of));
  if (row.state != TaskState::kLeased) return;
  task->set_worker_id(row.worker_id.data(), row.worker_id.size());
  if (row.progress.has_value()) FillProgress(*row.progress, task->mutable_progress());
}

storage::v1::TaskPage StartPage(const Table& table) {
  const AppliedState applied = ReadApplied(table);
  storage::v1::TaskPage page;
  page.set_index(applied.index);
  page.set_cluster_time_us(applied.cluster_time_us);
  return page;
}

bool Wants(const storage::v1::TaskQuery& query, storage::v1::TaskState state) {
  return query.states().empty() ||
         std::find(query.states().begin(), query.states().end(), state) != query.states().end();
}

// Whether a task is wanted, by everything but its lane and headers.
bool Matches(const storage::v1::TaskQuery& query, const TaskRow& row, int64_t now_us) {
  if (row.state == TaskState::kEnded || !Wants(query, StateOf(row))) return false;
  if (!query.worker_id().empty() && row.worker_id != query.worker_id()) return false;
  const int64_t age_us = now_us - row.enqueued_us;
  return age_us >= query.min_age_us() && (query.max_age_us() == 0 || age_us <= query.max_age_us());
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

PlacedTasks FindDead(const Table& table, const QueueRow& queue, uint64_t from) {
  PlacedTasks dead{.tasks = {}, .next = kNoSequence};
  if (queue.dead == 0) return dead;
  std::string first;
  std::string last;
  SequenceKey(RowKind::kDead, queue.number, std::max(from, queue.dead_from), &first);
  SequenceKey(RowKind::kDead, queue.number, kNoSequence, &last);
  table.Scan(first, last, [&](auto key, auto value) {
    if (dead.tasks.size() == kTasksReadMax) {
      dead.next = SequenceOf(key);
      return false;
    }
    dead.tasks.push_back(
        {.sequence = SequenceOf(key), .in_line = false, .task_id = std::string(value), .first_row = {}});
    return true;
  });
  return dead;
}

// The tasks that may be wanted. Most tasks of a long queue are ready, and those past its head certainly are.
PlacedTasks FindCandidates(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query) {
  if (query.states_size() == 1 && query.states(0) == storage::v1::TASK_STATE_DEAD) {
    return FindDead(table, queue, query.from());
  }
  const uint64_t line_to = Wants(query, storage::v1::TASK_STATE_READY) ? kNoSequence : queue.head;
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
        now_us_(std::max(query.now_us(), page->cluster_time_us())),
        page_(page) {}

  bool full() const {
    return content_bytes_ >= kContentBytesMax || (query_.max_bytes() != 0 && chosen_bytes_ >= query_.max_bytes());
  }

  // `content`: empty if the caller does not have it.
  void Add(std::string_view task_id, const TaskRow& row, std::string_view content = {}) {
    if (!Matches(query_, row, now_us_) || !IsInLane(row)) return;
    if (query_.with_content() || query_.payload_bytes_max() != 0 || !query_.headers().empty()) {
      if (content.empty()) content = FindContent(table_, queue_.number, row, &key_, &content_);
      content_bytes_ += content.size();
      if (!HasHeaders(query_, content)) return;
    }
    chosen_bytes_ += row.content_bytes;
    storage::v1::TaskDetails* task = page_->add_tasks();
    FillTask(table_, task_id, row, task);
    if (row.attempt > 0 || row.state == TaskState::kDead) FillAttempts(table_, queue_.number, row.sequence, 1, task);
    if (query_.payload_bytes_max() != 0) FillPayloadStart(content, query_.payload_bytes_max(), task);
    if (query_.with_content()) FillContent(content, task);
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

storage::v1::TaskState StateOf(const TaskRow& row) {
  switch (row.state) {
    case TaskState::kReady:
      return storage::v1::TASK_STATE_READY;
    case TaskState::kLeased:
      return storage::v1::TASK_STATE_LEASED;
    case TaskState::kDelayed:
      return storage::v1::TASK_STATE_DELAYED;
    case TaskState::kEnded:
      return row.last_end == LeaseEnd::kCancelled ? storage::v1::TASK_STATE_CANCELLED : storage::v1::TASK_STATE_ENDED;
    case TaskState::kDead:
      return storage::v1::TASK_STATE_DEAD;
  }
  FILA_INVARIANT(false, "a task is in no state");
}

std::optional<storage::v1::TaskPage> ReadTask(const Table& table, std::string_view queue, std::string_view task_id) {
  const std::optional<QueueRow> of = FindQueue(table, queue);
  if (!of.has_value()) return std::nullopt;
  storage::v1::TaskPage page = StartPage(table);
  std::string key;
  std::string bytes;
  TaskRow row;
  if (!FindTask(table, *of, task_id, &key, &bytes, &row)) return page;
  storage::v1::TaskDetails* task = page.add_tasks();
  FillTask(table, task_id, row, task);
  if (row.state == TaskState::kEnded) {
    task->set_result(row.result.data(), row.result.size());
    task->set_result_problem(row.result_problem.data(), row.result_problem.size());
    task->set_too_late(row.dropped);
    task->set_replaced_by(row.replaced_by.data(), row.replaced_by.size());
    return page;
  }
  FillAttempts(table, of->number, row.sequence, kAttemptsKeptMax, task);
  std::string content;
  FillContent(FindContent(table, of->number, row, &key, &content), task);
  return page;
}

std::optional<storage::v1::TaskPage> ReadTasks(const Table& table, const storage::v1::TaskQuery& query) {
  const std::optional<QueueRow> queue = FindQueue(table, query.queue());
  if (!queue.has_value()) return std::nullopt;
  storage::v1::TaskPage page = StartPage(table);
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
    if (filler.full() || static_cast<uint32_t>(page.tasks_size()) == query.max_tasks()) {
      page.set_next(task.sequence);
      return page;
    }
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
