// The one rule that says which failures have the same cause (docs/internals/task-rules.md, Causes). Only views use it,
// so it can change without a new apply version.
//
// Two reasons have the same cause if their words are the same, apart from ids, numbers and addresses. Statuses and exit
// codes count as words. In doubt, a number is a status: an action on a cause must not reach other failures.
#ifndef FILA_SERVER_QUEUE_VIEWS_CAUSE_H_
#define FILA_SERVER_QUEUE_VIEWS_CAUSE_H_

#include "fila/storage/v1/task.pb.h"

namespace fila::queue {

// The cause of the task's last attempt. Tasks without any have one in common. Its `kind` has 48 bits.
storage::v1::CauseDetails CauseOf(const storage::v1::TaskDetails& task);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_CAUSE_H_
