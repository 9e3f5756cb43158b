// Checks and answers ListWorkers.
#ifndef FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_LISTING_H_
#define FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_LISTING_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "fila/v1/worker.pb.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/frontend/shared/workers/roster.h"

namespace fila::api {

// Of one worker in a list (worker.proto).
inline constexpr int kHeldTasksShownMax = 10;
inline constexpr int kWorkerQueuesShownMax = 100;

struct WorkerQuery {
  std::string queue;  // empty: all
  uint32_t page_size = kPageSizeDefault;
  std::string from = {};  // the WorkerKey that the page starts with
};

Refusal PlanListWorkers(const v1::ListWorkersRequest& request, const ApiSettings& settings, WorkerQuery* query);

// Fills in everything but the tasks. Returns the keys of the page's workers.
std::vector<std::string> FillWorkers(const Roster& roster, const WorkerQuery& query, v1::ListWorkersResponse* response);

// Adds the tasks to a page of FillWorkers. Blocks on the disk.
absl::Status FillHeldTasks(Backend* backend, const Roster& roster, const WorkerQuery& query,
                           const std::vector<std::string>& keys, v1::ListWorkersResponse* response);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_LISTING_H_
