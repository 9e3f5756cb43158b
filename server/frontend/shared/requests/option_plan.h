// Checks a task's options, and copies them between the API and the stored messages. What each function copies is in
// server/common/tasks/task_option_table.h. Pure and thread-safe. Each function expects that `to` has no options yet.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_OPTION_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_OPTION_PLAN_H_

#include "fila/storage/v1/enqueue.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// Stops at the first option that is refused. The error names the field within the task; InField adds the rest.
Refusal PlanOptions(const v1::NewTask& from, const ApiSettings& settings, storage::v1::TaskToAdd* to);
void PlanOptionsOfRerun(const storage::v1::TaskDetails& from, storage::v1::TaskToAdd* to);

// The reverse of PlanOptions.
void FillOptions(const storage::v1::TaskToAdd& from, v1::NewTask* to);
void FillOptions(const storage::v1::TaskDetails& from, v1::Task* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_OPTION_PLAN_H_
