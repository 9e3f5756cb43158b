// Checks the requests of AdminService that read queues, or read and change tasks. Fills in every default. Pure, except
// that it generates ids. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_ADMIN_VALIDATION_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_ADMIN_VALIDATION_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/frontend/shared/requests/task_filter.h"

namespace fila::api {

Refusal CheckConsistency(v1::ReadConsistency consistency);
Refusal CheckPageSize(uint32_t page_size);
Error BadPageToken(std::string field);
// For a page of queues or sets. Sets `page_size` to `asked`, or the default.
Refusal CheckPageOfNames(uint32_t asked, const std::string& token, v1::ReadConsistency consistency,
                         uint32_t* page_size);

// Sets `queue` to the request's queue, or the default.
Refusal CheckGetQueueStats(const v1::GetQueueStatsRequest& request, std::string* queue);
// Sets `page_size` to the request's page size, or the default.
Refusal CheckListQueues(const v1::ListQueuesRequest& request, uint32_t* page_size);

// Sets `queue` to the request's queue, or the default.
Refusal CheckGetTask(const v1::GetTaskRequest& request, std::string* queue);
Refusal CheckGetTaskStatus(const v1::GetTaskStatusRequest& request, std::string* queue);
// Sets `new_task_id` to the request's, or a new one.
Refusal PlanRerun(const v1::RerunTaskRequest& request, const ApiSettings& settings, std::string* new_task_id);
// The command that adds a copy of `kept`.
std::string RerunOf(const std::string& queue, storage::v1::TaskDetails kept, const std::string& new_task_id,
                    std::string_view request_id, const ApiSettings& settings);

Refusal PlanListTasks(const v1::ListTasksRequest& request, storage::v1::TaskQuery* query);
// The query is that for the first part.
Refusal PlanListCauses(const v1::ListCausesRequest& request, const ApiSettings& settings,
                       storage::v1::TaskQuery* query);
// The query has neither a queue nor a state.
Refusal PlanListFailures(const v1::ListFailuresRequest& request, const ApiSettings& settings,
                         storage::v1::TaskQuery* query);
Refusal CheckFindTask(const v1::FindTaskRequest& request, std::string* task_id);
// The plan is the request with its defaults filled in.
Refusal PlanListGroups(const v1::ListGroupsRequest& request, const ApiSettings& settings, v1::ListGroupsRequest* plan);

// Plans one step of a call that changes the chosen tasks.
Refusal PlanSelection(const std::string& queue, const v1::TaskSelection& selection, storage::v1::TaskQuery* query,
                      Among among = Among::kUnfinished);
// The commands for the tasks that it has found.
std::string CommandFor(const v1::CancelTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page);
std::string CommandFor(const v1::ReleaseTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page);
std::string CommandFor(const v1::RunTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page);
std::string CommandFor(const v1::EraseTasksRequest&, const storage::v1::TaskQuery& query,
                       const storage::v1::TaskPage& page);

// Plans a redrive: either *command, a serialized fila.storage.v1.Command, or if the tasks must be found first, *query.
Refusal PlanRedrive(const v1::RedriveTasksRequest& request, const ApiSettings& settings, std::string* command,
                    storage::v1::TaskQuery* query);
// The command for tasks that were found.
std::string RedriveFound(const v1::RedriveTasksRequest& request, const ApiSettings& settings,
                         const storage::v1::TaskPage& page);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_ADMIN_VALIDATION_H_
