// Reads the task state from a table, for the services and for inspection. Pure. Works on any consistent view.
#ifndef FILA_SERVER_QUEUE_VIEWS_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_VIEWS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/schedule.pb.h"
#include "fila/storage/v1/set.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

class ReadyTimesCache;

// One queue's counts and settings.
struct QueueCounts {
  uint32_t number = 0;
  uint64_t ready = 0;
  uint64_t leased = 0;
  uint64_t delayed = 0;
  uint64_t dead = 0;
  uint64_t bytes = 0;
  uint64_t added = 0;
  uint64_t kept = 0;
  uint64_t kept_bytes = 0;
  std::optional<int64_t> oldest_ready_enqueued_us;  // cluster time; of the task that is next in line
  std::optional<int64_t> longest_ready_us = {};     // when the task that has been ready for longest became ready
  storage::v1::QueueSettings settings;
  std::optional<RetryCounts> retries = {};  // empty until an upgrade has counted them
};

// How far the log is applied; all zero if nothing was.
AppliedState ReadApplied(const Table& table);

// Empty if there is no such queue. `cache` can be null.
std::optional<QueueCounts> ReadQueue(const Table& table, std::string_view queue, ReadyTimesCache* cache = nullptr);
// The same without the times of its ready tasks, which take a search.
std::optional<QueueCounts> ReadQueueCounts(const Table& table, std::string_view queue);

// Visits the queues by name, starting at `from`, until the visitor returns false.
using QueueVisitor = std::function<bool(std::string_view queue, const QueueCounts& counts)>;
void VisitQueues(const Table& table, std::string_view from, const QueueVisitor& visit);

// Returns a page with the task, or without any if there is none. Empty if there is no such queue.
std::optional<storage::v1::TaskPage> ReadTask(const Table& table, std::string_view queue, std::string_view task_id);

// Reads tasks that have not ended, or those of the history, with only the last attempt. Looks at no more than 1,000
// tasks, so a page can be short or even empty although there are more. Named tasks can also pass the budget, and are
// then left for another call. Returns nothing if there is no such queue.
std::optional<storage::v1::TaskPage> ReadTasks(const Table& table, const storage::v1::TaskQuery& query);

// Schedules by name, starting at `from`. A page ends after about 2 MiB.
storage::v1::SchedulePage ReadSchedules(const Table& table, std::string_view from, int schedules_max);
// Those that the leader looks at by `until_us`, by that time.
storage::v1::SchedulePage ReadDueSchedules(const Table& table, int64_t until_us, int schedules_max);

// Sets by name, starting at `from`.
storage::v1::SetPage ReadSets(const Table& table, std::string_view from, int sets_max);

void FillProgress(const ProgressRow& row, storage::v1::Progress* progress);

// A task, for VisitTasks. The views are valid during the call only.
struct TaskView {
  std::string_view queue;
  std::string_view task_id;
  TaskState state = TaskState::kReady;  // kEnded: acked, and remembered until the dedup window ends
  std::string_view payload;             // empty after the end
  std::string_view worker_id;           // leased: who has it
  uint32_t attempt = 0;
  uint64_t token = 0;     // of the last lease; 0: never leased
  int64_t due_us = 0;     // leased: the deadline; delayed: when it will be ready
  uint64_t sequence = 0;  // its place in the queue
  int64_t enqueued_us = 0;
  Epoch epoch;         // of the entry that enqueued it
  LogIndex index = 0;  // of that entry
};

// Visits all tasks, including ended ones, by queue number and id, until the visitor returns false.
using TaskVisitor = std::function<bool(const TaskView& task)>;
void VisitTasks(const Table& table, const TaskVisitor& visit);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_VIEWS_H_
