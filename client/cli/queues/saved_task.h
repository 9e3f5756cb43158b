// Reads back a task that `fila task list --json --payload` or `fila task get --json` has printed.
#ifndef FILA_CLIENT_CLI_QUEUES_SAVED_TASK_H_
#define FILA_CLIENT_CLI_QUEUES_SAVED_TASK_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"
#include "nlohmann/json_fwd.hpp"

namespace fila::cli {

struct SavedTask {
  std::string queue;
  v1::TaskState state = v1::TASK_STATE_UNSPECIFIED;
  absl::Time enqueued = absl::InfinitePast();
  absl::Time due = absl::InfinitePast();        // the end of its delay, retry delay or snooze
  absl::Time group_due = absl::InfinitePast();  // the end of its group's snooze
  absl::Time expires = absl::InfiniteFuture();
  bool begun = false;          // it is leased, or has failed or was snoozed and will be delivered again
  bool in_fifo_group = false;  // known only if it waited for another task of its group
  v1::NewTask task;            // without deliver_at and ttl, which depend on where and when it is sent
};

// The last line of a listing that has failed halfway. ReadSavedTask refuses it.
std::string CutListLine();

// INVALID_ARGUMENT names the first field that is wrong. Ignores unknown fields, because later releases add some.
absl::StatusOr<SavedTask> ReadSavedTask(const nlohmann::json& object);

// Whether its id and headers are those that a set gives to its follow-up.
bool IsFollowUp(const SavedTask& saved);

// Whether `found`, which has the id of the saved task, is that task.
bool IsSameTask(const SavedTask& saved, const v1::GetTaskResponse& found);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_SAVED_TASK_H_
