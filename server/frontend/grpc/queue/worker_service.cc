// fila.v1.WorkerService.
#include <algorithm>
#include <utility>

#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/workers/worker_census.h"
#include "server/frontend/shared/workers/worker_listing.h"

namespace fila::api {
namespace {

// Task ids and notes are the users' data, so they need the permission that GetTask needs.
void HideForeignTasks(const security::Caller& caller, v1::ListWorkersResponse* response) {
  for (v1::WorkerSummary& worker : *response->mutable_workers()) {
    auto& tasks = *worker.mutable_tasks();
    const auto is_foreign = [&](const v1::HeldTask& task) {
      return !caller.May(security::Permission::kAdmin, task.queue());
    };
    tasks.erase(std::remove_if(tasks.begin(), tasks.end(), is_foreign), tasks.end());
  }
}

grpc::Status ReadWorkers(ApiEnv* env, const security::Caller& caller, const WorkerQuery& query,
                         v1::ListWorkersResponse* response) {
  const std::shared_ptr<const Roster> roster = query.from.empty() ? env->census->LookAfresh() : env->census->Look();
  const std::vector<std::string> keys = FillWorkers(*roster, query, response);
  const absl::Status read = FillHeldTasks(env->backend, *roster, query, keys, response);
  if (!read.ok()) return ReadError(read, query.queue);
  HideForeignTasks(caller, response);
  return grpc::Status::OK;
}

grpc::ServerUnaryReactor* ListWorkers(const Arrival& arrival, const v1::ListWorkersRequest&, WorkerQuery&& query,
                                      v1::ListWorkersResponse* response) {
  return ReadCall::StartView(arrival, v1::READ_CONSISTENCY_LOCAL, response,
                             [env = arrival.env, caller = arrival.permit.caller, query = std::move(query),
                              response](std::string*) { return ReadWorkers(env, caller, query, response); });
}

}  // namespace

void AddWorkerMethods(EntryService* service) { service->Unary("ListWorkers", &PlanListWorkers, &ListWorkers); }

}  // namespace fila::api
