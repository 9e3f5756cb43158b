#include "server/queue/rows/lookup.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/invariant.h"
#include "server/queue/rows/content.h"

namespace fila::queue {
namespace {

// Appends the rows of one kind. Returns where to go on.
uint64_t FindFirstRows(const Table& table, RowKind kind, uint32_t queue, uint64_t from, uint64_t to, size_t tasks_max,
                       std::vector<PlacedTask>* found) {
  if (from >= to) return to;
  std::string first;
  std::string last;
  uint64_t next = to;
  table.Scan(SequenceKey(kind, queue, from, &first), SequenceKey(kind, queue, to, &last), [&](auto key, auto value) {
    if (tasks_max == 0) {
      next = SequenceOf(key);
      return false;
    }
    --tasks_max;
    found->push_back({.sequence = SequenceOf(key),
                      .in_line = kind == RowKind::kLine,
                      .task_id = std::string(RowReader(value).String()),
                      .first_row = std::string(value)});
    return true;
  });
  return next;
}

// Adds what a set has kept for its follow-up task to the headers in `bytes`.
std::string_view CompleteFollowUp(const Table& table, uint64_t set, std::string* key, std::string* bytes) {
  std::string kept;
  if (!table.Get(SetNumberKey(RowKind::kFollowUp, set, key), &kept)) return {};
  std::vector<HeaderView> headers;
  const auto add = [&](std::string_view name, std::string_view value) { headers.push_back({name, value}); };
  std::string_view own = *bytes;
  const TraceView trace = TakeTrace(&own);
  ReadContent(own, add);
  const std::string_view payload = ReadContent(kept, add);
  std::ranges::stable_sort(headers, {}, &HeaderView::name);
  std::string content;
  AppendContent(trace, headers, payload, &content);
  *bytes = std::move(content);
  return *bytes;
}

}  // namespace

std::optional<QueueRow> FindQueue(const Table& table, std::string_view queue) {
  std::string key;
  std::string bytes;
  if (!table.Get(QueueKey(queue, &key), &bytes)) return std::nullopt;
  return DecodeQueue(bytes);
}

std::vector<std::string> FindQueueNames(const Table& table, std::string_view from, size_t names_max) {
  std::vector<std::string> names;
  std::string first;
  const std::string last(1, static_cast<char>(RowKind::kQueue) + 1);
  const auto add = [&](std::string_view key, auto) {
    if (names.size() == names_max) return false;
    names.emplace_back(key.substr(1));
    return true;
  };
  // Any number of deleted queues can lie between these two ranges.
  std::string deleted;
  if (from.empty()) table.Scan(QueueKey("", &first), QueueKey(DeletedQueueName(kNoQueue), &deleted), add);
  table.Scan(QueueKey(std::max<std::string_view>(from, "\1"), &first), last, add);
  return names;
}

bool FindRows(const Table& table, uint32_t queue, std::string_view task_id, std::string* key, std::string* bytes,
              TaskRow* row) {
  if (!table.Get(TaskKey(queue, task_id, key), bytes)) return false;
  const std::optional<uint64_t> place = DecodePlace(*bytes);
  if (!place.has_value()) {
    *row = DecodeTask(*bytes);
    return true;
  }
  if (!table.Get(SequenceKey(RowKind::kLine, queue, *place, key), bytes)) return false;
  *row = TaskIn(*bytes);
  return true;
}

bool FindTask(const Table& table, const QueueRow& queue, std::string_view task_id, std::string* key, std::string* bytes,
              TaskRow* row) {
  if (!FindRows(table, queue.number, task_id, key, bytes, row)) return false;
  if (!IsRemoved(queue, *row)) return true;
  row->state = TaskState::kEnded;
  row->last_end = LeaseEnd::kCancelled;
  row->removal = Removal::kPurged;
  return true;
}

std::string FindTaskId(const Table& table, uint32_t queue, uint64_t sequence) {
  std::string key;
  std::string bytes;
  const bool found = table.Get(SequenceKey(RowKind::kLater, queue, sequence, &key), &bytes) ||
                     table.Get(SequenceKey(RowKind::kLine, queue, sequence, &key), &bytes);
  return found ? std::string(RowReader(bytes).String()) : std::string();
}

std::string_view FindContent(const Table& table, uint32_t queue, const TaskRow& row, std::string* key,
                             std::string* bytes) {
  const RowKind kind = row.apart ? RowKind::kContent : row.in_line ? RowKind::kLine : RowKind::kLater;
  if (!table.Get(SequenceKey(kind, queue, row.sequence, key), bytes)) return {};
  if (row.follow_up_of != 0) return CompleteFollowUp(table, row.follow_up_of, key, bytes);
  return row.apart ? std::string_view(*bytes) : ContentIn(*bytes);
}

LaneRow LaneOf(const Table& table, const TaskRow& row, std::string* bytes) {
  std::string key;
  if (row.lane == 0 || !table.Get(NumberKey(RowKind::kLane, row.lane, &key), bytes)) return {};
  return DecodeLane(*bytes);
}

// A lease from before kApplyVersionOfHeldKeys has no row of kind kRunning, but is its key's newest delivery. Both rows
// have a number and then the task's id.
std::optional<TaskRow> FindRunning(const Table& table, const QueueRow& queue, std::string_view replace_key) {
  std::string key;
  std::string value;
  std::string bytes;
  for (const RowKind kind : {RowKind::kRunning, RowKind::kDelivered}) {
    if (!table.Get(NameKey(kind, queue.number, replace_key, &key), &value)) continue;
    RowReader reader(value);
    reader.Varint();
    TaskRow row;
    if (FindTask(table, queue, reader.rest(), &key, &bytes, &row) && row.state == TaskState::kLeased) return row;
  }
  return std::nullopt;
}

std::string FindSetName(const Table& table, uint64_t set) {
  std::string key;
  std::string bytes;
  if (set == 0 || !table.Get(SetNumberKey(RowKind::kSetNumber, set, &key), &bytes)) return {};
  return std::string(DecodeSetNumber(bytes).name);
}

PlacedTasks FindPlaced(const Table& table, uint32_t queue, const PlaceRange& range, size_t tasks_max) {
  PlacedTasks placed;
  const uint64_t line_to = std::min(range.to, range.line_to);
  const uint64_t line_next = FindFirstRows(table, RowKind::kLine, queue, range.from, line_to, tasks_max, &placed.tasks);
  const uint64_t to = line_next == line_to ? range.to : line_next;
  placed.next = FindFirstRows(table, RowKind::kLater, queue, range.from, to, tasks_max, &placed.tasks);
  std::erase_if(placed.tasks, [&](const PlacedTask& task) { return task.sequence >= placed.next; });
  std::sort(placed.tasks.begin(), placed.tasks.end(),
            [](const PlacedTask& a, const PlacedTask& b) { return a.sequence < b.sequence; });
  return placed;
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

}  // namespace fila::queue
