// Finds the tasks that are confirmed, but will not run as their callers asked (docs/guide/tasks.md, Warnings). Pure.
//
// Warnings are never stored, and their reads must not count as work. So the apply version matters only for a new kind,
// which an older node could not pass on to its caller.
#ifndef FILA_SERVER_QUEUE_RULES_WARNINGS_H_
#define FILA_SERVER_QUEUE_RULES_WARNINGS_H_

#include <cstdint>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

inline constexpr storage::v1::WarningKind kNoWarning = storage::v1::WARNING_KIND_UNSPECIFIED;

// For a task that the call has added.
inline storage::v1::WarningKind WarningOfAdded(const TaskRow& row) {
  const bool too_late =
      row.state == TaskState::kDelayed && !row.held && row.expires_us != 0 && row.expires_us <= row.due_us;
  return too_late ? storage::v1::WARNING_KIND_EXPIRES_BEFORE_DUE : kNoWarning;
}

// For `task`, which adds nothing because another call has added `first`.
storage::v1::WarningKind WarningOfDuplicate(const Table& table, const TaskToAddView& task, const TaskRow& first,
                                            int64_t now_us, uint32_t apply_version);

// For `task`, which has redriven the dead letter `row`.
storage::v1::WarningKind WarningOfRedriven(const Table& table, const TaskToAddView& task, const TaskRow& row);

// For the task that a schedule or a set will add.
storage::v1::WarningKind WarningOfPlanned(const storage::v1::EnqueueCommand& command, QueueCache* queues,
                                          uint32_t apply_version);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_WARNINGS_H_
