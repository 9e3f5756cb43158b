// Copies the options that a task's row keeps as they were given (server/common/tasks/task_option_table.h).
#ifndef FILA_SERVER_QUEUE_ROWS_ROW_OPTIONS_H_
#define FILA_SERVER_QUEUE_ROWS_ROW_OPTIONS_H_

#include <cstdint>

#include "fila/storage/v1/task.pb.h"
#include "server/common/tasks/task_options.h"

namespace fila::queue {

// For the row of a new task. Leaves out the options that a build with this apply version would ignore.
void CopyOptionsToRow(const ViewOptions& task, uint32_t apply_version, RowOptions* row);
// The view's texts point into `row`.
void CopyOptionsToView(const RowOptions& row, ViewOptions* task);
void CopyOptionsToDetails(const RowOptions& row, storage::v1::TaskDetails* details);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_ROW_OPTIONS_H_
