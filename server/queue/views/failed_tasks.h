// Finds dead letters and retries through their indexes, without a look at the other tasks.
#ifndef FILA_SERVER_QUEUE_VIEWS_FAILED_TASKS_H_
#define FILA_SERVER_QUEUE_VIEWS_FAILED_TASKS_H_

#include <optional>
#include <string_view>

#include "fila/storage/v1/task.pb.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {

// Whether the queue's index and counts have all its retries, also those that an older version stored.
bool KnowsAllRetries(const Table& table, std::string_view queue);

// Up to kTasksReadMax tasks from the query's `from` on, in its order; `next` is kNoSequence after the last one. Returns
// nothing if no index has all the tasks that it wants.
std::optional<PlacedTasks> FindFailed(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_FAILED_TASKS_H_
