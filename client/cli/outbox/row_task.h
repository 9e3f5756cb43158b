// Turns a row of the outbox into a request to Fila. Pure.
#ifndef FILA_CLIENT_CLI_OUTBOX_ROW_TASK_H_
#define FILA_CLIENT_CLI_OUTBOX_ROW_TASK_H_

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/row_options.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

struct TaskRow {
  OutboxRow row;
  v1::NewTask task;
};

// A row that opens or closes a set.
struct SetChange {
  OutboxRow row;
  RowRequest request;
};

// Takes the row's payload. A task has its ids, but no queue. INVALID_ARGUMENT if no node would accept the row.
absl::StatusOr<RowRequest> RequestOfRow(OutboxRow& row);

// Makes the task's delay, max_delay and ttl count from `age` ago.
void CountFromInsert(absl::Duration age, v1::NewTask& task);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_ROW_TASK_H_
