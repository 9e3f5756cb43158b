// Turns a row of the outbox into a task. Pure.
#ifndef FILA_CLIENT_CLI_OUTBOX_ROW_TASK_H_
#define FILA_CLIENT_CLI_OUTBOX_ROW_TASK_H_

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cli/outbox/outbox_table.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

// Takes the row's payload. The task has its ids, but no queue. INVALID_ARGUMENT if no node would accept it.
absl::StatusOr<v1::NewTask> TaskOfRow(OutboxRow& row);

// Makes the task's delay, max_delay and ttl count from `age` ago.
void CountFromInsert(absl::Duration age, v1::NewTask& task);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_ROW_TASK_H_
