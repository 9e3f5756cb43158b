// Reads the ended tasks that a queue keeps (state/history.h).
#ifndef FILA_SERVER_QUEUE_VIEWS_HISTORY_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_HISTORY_VIEWS_H_

#include "fila/storage/v1/task.pb.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// The newest first, within the limits of ReadTasks. Ids, a group and times narrow down which tasks it reads at all.
storage::v1::TaskPage ReadHistory(const Table& table, const QueueRow& queue, const storage::v1::TaskQuery& query);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_HISTORY_VIEWS_H_
