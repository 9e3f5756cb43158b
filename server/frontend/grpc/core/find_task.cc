#include "server/frontend/grpc/core/find_task.h"

#include <string>

namespace fila::api {

absl::StatusOr<storage::v1::TaskPage> FindKept(Backend* backend, const WantedTask& wanted) {
  storage::v1::TaskQuery query;
  query.set_queue(wanted.queue);
  query.add_task_ids(wanted.task_id);
  query.set_max_tasks(1);
  query.set_with_content(true);
  query.mutable_history()->set_number(wanted.number);
  query.mutable_history()->set_whole(true);
  return backend->reads().ListTasks(query);
}

bool HasEnded(const storage::v1::TaskDetails& task) {
  return task.state() == storage::v1::TASK_STATE_ENDED || task.state() == storage::v1::TASK_STATE_CANCELLED;
}

absl::StatusOr<storage::v1::TaskPage> FindEvenKept(Backend* backend, const WantedTask& wanted) {
  if (wanted.number != 0) return FindKept(backend, wanted);
  absl::StatusOr<storage::v1::TaskPage> known = backend->reads().GetTask(wanted.queue, wanted.task_id);
  if (!known.ok() || (!known->tasks().empty() && !HasEnded(known->tasks(0)))) return known;
  absl::StatusOr<storage::v1::TaskPage> kept = FindKept(backend, wanted);
  if (!kept.ok() || known->tasks().empty()) return kept;
  // The history may have only an older task with this id.
  const bool same = !kept->tasks().empty() && kept->tasks(0).enqueue_index() == known->tasks(0).enqueue_index() &&
                    kept->tasks(0).enqueued_us() == known->tasks(0).enqueued_us();
  return same ? kept : known;
}

Error NotEvenKept(Backend* backend, const std::string& queue, const std::string& task_id) {
  const absl::StatusOr<QueueStatsPage> page = backend->reads().GetQueue(queue);
  const bool has_history = page.ok() && !page->queues.empty() && page->queues[0].settings.keep_done_us() > 0;
  return has_history ? TaskNotFoundOrKept(queue, task_id) : TaskNotFound(queue, task_id);
}

}  // namespace fila::api
