#include "server/queue/views/views.h"

#include <algorithm>
#include <utility>

#include "common/base/invariant.h"
#include "server/common/tasks/set_states.h"
#include "server/queue/rows/content.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/failed_tasks.h"
#include "server/queue/views/ready_times.h"
#include "server/queue/views/ready_times_cache.h"

namespace fila::queue {
namespace {

// A page of schedules ends after this many bytes. With the last one and all names and times, it stays below 4 MiB.
constexpr size_t kSchedulePageBytes = 2 << 20;

// The smallest key after all keys of this kind.
std::string_view AfterKind(RowKind kind, std::string* key) {
  key->assign(1, static_cast<char>(static_cast<char>(kind) + 1));
  return *key;
}

QueueCounts CountsOf(const Table& table, std::string_view name, const QueueRow& queue, const ReadyTimes& times) {
  std::string key;
  std::string bytes;
  storage::v1::StoredQueueSettings stored;
  if (table.Get(NumberKey(RowKind::kSettings, queue.number, &key), &bytes)) {
    const bool parsed = stored.ParseFromString(bytes);
    FILA_INVARIANT(parsed, "a queue's settings can't be decoded");
  }
  return {.number = queue.number,
          .ready = queue.ready,
          .leased = queue.leased,
          .delayed = queue.delayed,
          .dead = queue.dead,
          .bytes = queue.bytes,
          .added = queue.added,
          .kept = queue.history.tasks,
          .kept_bytes = queue.history.bytes,
          .oldest_ready_enqueued_us = times.enqueued_us,
          .longest_ready_us = times.ready_us,
          .settings = std::move(*stored.mutable_settings()),
          .retries = KnowsAllRetries(table, name) ? std::optional(queue.retries) : std::nullopt};
}

}  // namespace

AppliedState ReadApplied(const Table& table) {
  std::string key;
  std::string bytes;
  if (!table.Get(KindKey(RowKind::kMeta, &key), &bytes)) return {};
  return DecodeMeta(bytes).applied;
}

std::optional<QueueCounts> ReadQueue(const Table& table, std::string_view queue, ReadyTimesCache* cache) {
  const std::optional<QueueRow> row = FindQueue(table, queue);
  if (!row.has_value()) return std::nullopt;
  return CountsOf(table, queue, *row, cache != nullptr ? cache->Find(table, queue, *row) : FindReadyTimes(table, *row));
}

std::optional<QueueCounts> ReadQueueCounts(const Table& table, std::string_view queue) {
  const std::optional<QueueRow> row = FindQueue(table, queue);
  if (!row.has_value()) return std::nullopt;
  return CountsOf(table, queue, *row, {});
}

void VisitQueues(const Table& table, std::string_view from, const QueueVisitor& visit) {
  for (const std::string& name : FindQueueNames(table, from, SIZE_MAX)) {
    if (!visit(name, ReadQueue(table, name).value())) return;
  }
}

storage::v1::SchedulePage ReadSchedules(const Table& table, std::string_view from, int schedules_max) {
  storage::v1::SchedulePage page;
  page.set_index(ReadApplied(table).index);
  std::string first;
  std::string last;
  size_t bytes = 0;
  table.Scan(ScheduleKey(from, &first), AfterKind(RowKind::kSchedule, &last), [&](auto key, auto value) {
    if (page.schedules_size() == schedules_max || bytes >= kSchedulePageBytes) {
      page.set_next(key.data() + 1, key.size() - 1);
      return false;
    }
    bytes += value.size();
    const bool parsed = page.add_schedules()->ParseFromArray(value.data(), static_cast<int>(value.size()));
    FILA_INVARIANT(parsed, "schedule " + std::string(key.substr(1)) + " can't be decoded");
    return true;
  });
  return page;
}

storage::v1::SchedulePage ReadDueSchedules(const Table& table, int64_t until_us, int schedules_max) {
  storage::v1::SchedulePage page;
  page.set_index(ReadApplied(table).index);
  std::vector<std::string> names;
  std::string key;
  std::string last;
  DueKey(RowKind::kTickDue, 0, 0, &key);
  table.Scan(key, AfterKind(RowKind::kTickDue, &last), [&](auto due, auto name) {
    if (DueTimeOf(due) > until_us || static_cast<int>(names.size()) == schedules_max) {
      page.set_next_look_us(DueTimeOf(due));
      return false;
    }
    names.emplace_back(name);
    return true;
  });
  std::string bytes;
  for (const std::string& name : names) {
    if (!table.Get(ScheduleKey(name, &key), &bytes)) continue;
    // A damaged schedule must not stop the others. ReadSchedules reports it.
    if (!page.add_schedules()->ParseFromString(bytes)) page.mutable_schedules()->RemoveLast();
  }
  return page;
}

storage::v1::SetPage ReadSets(const Table& table, std::string_view from, int sets_max) {
  storage::v1::SetPage page;
  page.set_index(ReadApplied(table).index);
  std::string first;
  std::string last;
  table.Scan(SetKey(from, &first), SetKey(TombstoneName(""), &last), [&](auto key, auto value) {
    if (page.sets_size() == sets_max) {
      page.set_next(key.data() + 1, key.size() - 1);
      return false;
    }
    const bool parsed = page.add_sets()->ParseFromArray(value.data(), static_cast<int>(value.size()));
    FILA_INVARIANT(parsed, "set " + std::string(key.substr(1)) + " can't be decoded");
    return true;
  });
  return page;
}

void VisitTasks(const Table& table, const TaskVisitor& visit) {
  constexpr size_t kIdAt = 1 + sizeof(uint32_t);
  std::string first(1, static_cast<char>(RowKind::kTask));
  std::string last;
  std::string key;
  std::string name;
  QueueRow queue;
  std::string bytes;
  std::string content;
  std::optional<uint32_t> number;
  table.Scan(first, AfterKind(RowKind::kTask, &last), [&](std::string_view task_key, auto) {
    RowReader reader(task_key.substr(1));
    const uint32_t of = reader.BigEndian32();
    if (number != of) {
      name.clear();
      table.Get(NumberKey(RowKind::kQueueName, of, &key), &name);
      queue = FindQueue(table, name).value_or(QueueRow{});
    }
    number = of;
    const bool deleted = queue.number != of || IsDeletedQueue(name);
    TaskRow row;
    if (deleted || !FindTask(table, queue, task_key.substr(kIdAt), &key, &bytes, &row)) return true;
    std::string_view payload;
    if (row.state != TaskState::kEnded) {
      payload = ReadContent(FindContent(table, of, row, &key, &content), [](auto, auto) {});
    }
    return visit({.queue = name,
                  .task_id = task_key.substr(kIdAt),
                  .state = row.state,
                  .payload = payload,
                  .worker_id = row.state == TaskState::kLeased ? row.worker_id : std::string_view(),
                  .attempt = row.attempt,
                  .token = row.token,
                  .due_us = row.due_us,
                  .sequence = row.sequence,
                  .enqueued_us = row.enqueued_us,
                  .epoch = row.epoch,
                  .index = row.index});
  });
}

}  // namespace fila::queue
