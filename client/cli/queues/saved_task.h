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
  absl::Time expires = absl::InfiniteFuture();
  v1::NewTask task;  // without a ttl, which depends on when it is sent
};

// INVALID_ARGUMENT names the first field that is wrong. Ignores unknown fields, because later releases add some.
absl::StatusOr<SavedTask> ReadSavedTask(const nlohmann::json& object);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_SAVED_TASK_H_
