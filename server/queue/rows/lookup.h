// Finds a queue's tasks in the table. The rows of a task can be in several places.
#ifndef FILA_SERVER_QUEUE_ROWS_LOOKUP_H_
#define FILA_SERVER_QUEUE_ROWS_LOOKUP_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

std::optional<QueueRow> FindQueue(const Table& table, std::string_view queue);

// The names of queues in order, starting at `from`. Decodes no rows, so it also finds damaged queues.
std::vector<std::string> FindQueueNames(const Table& table, std::string_view from, size_t names_max);

// `key` and `bytes` are reused from call to call, to save allocations. The results can contain views into `bytes`.
//
// Returns false if the queue neither has nor remembers the task. A task that was removed with all others of its queue
// counts as cancelled, even if its rows still exist.
bool FindTask(const Table& table, const QueueRow& queue, std::string_view task_id, std::string* key, std::string* bytes,
              TaskRow* row);
// The same, but says in which state the rows of a removed task are. For deleting them.
bool FindRows(const Table& table, uint32_t queue, std::string_view task_id, std::string* key, std::string* bytes,
              TaskRow* row);
// Whether the task was removed with its queue's content, and FindRows found what is left of it.
inline bool IsRemoved(const QueueRow& queue, const TaskRow& row) {
  return row.state != TaskState::kEnded && row.sequence < queue.removed_below;
}

storage::v1::TaskState StateOf(const TaskRow& row);

// The id of the task at this place, if it has not ended; otherwise empty.
std::string FindTaskId(const Table& table, uint32_t queue, uint64_t sequence);

// The headers and payload of a task that has not ended, for ReadContent. Empty if the table can't be read.
std::string_view FindContent(const Table& table, uint32_t queue, const TaskRow& row, std::string* key,
                             std::string* bytes);

// The task with this replace key that is leased, if there is one. The row has no valid views.
std::optional<TaskRow> FindRunning(const Table& table, const QueueRow& queue, std::string_view replace_key);

// The name of the set with this number; empty if that is 0, or the set is gone.
std::string FindSetName(const Table& table, uint64_t set);

// The lane of a task; empty if it has none.
LaneRow LaneOf(const Table& table, const TaskRow& row, std::string* bytes);

struct PlacedTask {
  uint64_t sequence = 0;
  bool in_line = false;
  std::string task_id;
  std::string first_row;  // of kind kLine or kLater
};

struct PlaceRange {
  uint64_t from = 0;
  uint64_t to = kNoSequence;
  uint64_t line_to = kNoSequence;  // leave out tasks in the line from here on
};

struct PlacedTasks {
  std::vector<PlacedTask> tasks;  // in the order in which they were added
  uint64_t next = 0;              // where to go on; the range's `to` if nothing is left
};

// Finds tasks that have not ended, and what is left of removed ones.
PlacedTasks FindPlaced(const Table& table, uint32_t queue, const PlaceRange& range, size_t tasks_max);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_LOOKUP_H_
