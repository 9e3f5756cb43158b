#include "server/queue/views/outline_view.h"

#include <optional>

#include "server/queue/rows/lookup.h"
#include "server/queue/views/history_views.h"
#include "server/queue/views/task_details.h"

namespace fila::queue {

storage::v1::TaskDetails ReadOutline(const Table& table, const std::string& queue, const std::string& task_id) {
  storage::v1::TaskDetails task;
  const std::optional<QueueRow> of = FindQueue(table, queue);
  if (!of.has_value()) return task;
  std::string key;
  std::string bytes;
  if (TaskRow row; FindTask(table, *of, task_id, &key, &bytes, &row)) {
    FillTask(table, task_id, row, &task);
    if (row.state == TaskState::kEnded) {
      FillRemoval(row, &task);
    } else if (row.attempt > 0 || row.state == TaskState::kDead) {
      FillAttempts(table, {of->number, row.sequence}, Attempts::kLast, &task);
    }
    return task;
  }
  storage::v1::TaskQuery query;
  query.add_task_ids(task_id);
  query.set_max_tasks(1);
  const storage::v1::TaskPage kept = ReadHistory(table, *of, query);
  return kept.tasks().empty() ? task : kept.tasks(0);
}

}  // namespace fila::queue
