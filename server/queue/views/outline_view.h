// Reads what has become of a task, cheaply enough to do so for each item of a list.
#ifndef FILA_SERVER_QUEUE_VIEWS_OUTLINE_VIEW_H_
#define FILA_SERVER_QUEUE_VIEWS_OUTLINE_VIEW_H_

#include <string>

#include "fila/storage/v1/task.pb.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// The task without its content and result, and with at most its last attempt. Comes from the history if the queue has
// forgotten the id. Empty if neither knows it, or there is no such queue.
storage::v1::TaskDetails ReadOutline(const Table& table, const std::string& queue, const std::string& task_id);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_OUTLINE_VIEW_H_
