// Finds one task by its id, also in its queue's history.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_FIND_TASK_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_FIND_TASK_H_

#include <cstdint>
#include <string>

#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/errors.h"

namespace fila::api {

struct WantedTask {
  std::string queue;
  std::string task_id;
  uint64_t number = 0;  // in the history; 0: the newest task with the id
};

// Looks only in the history.
absl::StatusOr<storage::v1::TaskPage> FindKept(Backend* backend, const WantedTask& wanted);

// Whether the task is done or cancelled.
bool HasEnded(const storage::v1::TaskDetails& task);

// As LocalReads::GetTask. The caller needs the permission `status`.
absl::StatusOr<storage::v1::TaskPage> FindEvenKept(Backend* backend, const WantedTask& wanted);

// If that found nothing. It advises a history only to a queue that has none.
Error NotEvenKept(Backend* backend, const std::string& queue, const std::string& task_id);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_FIND_TASK_H_
