// Checks the requests that change a queue or a group, and turns them into commands for the log. A queue's settings have
// the same rules in all of them. Pure, except that it generates ids. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_QUEUE_CHANGES_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_QUEUE_CHANGES_H_

#include <string>

#include "fila/storage/v1/queue.pb.h"
#include "fila/v1/admin.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// These produce a serialized fila.storage.v1.Command.
Refusal PlanQueueChange(const v1::CreateQueueRequest& request, const ApiSettings& settings, std::string* command);
Refusal PlanQueueChange(const v1::UpdateQueueRequest& request, const ApiSettings& settings, std::string* command);
Refusal PlanQueueChange(const v1::PauseQueueRequest& request, const ApiSettings& settings, std::string* command);
Refusal PlanQueueChange(const v1::ResumeQueueRequest& request, const ApiSettings& settings, std::string* command);
Refusal PlanQueueChange(const v1::UpdateGroupRequest& request, const ApiSettings& settings, std::string* command);
// These still lack the queue's number.
Refusal PlanQueueChange(const v1::PurgeQueueRequest& request, storage::v1::Command* command);
Refusal PlanQueueChange(const v1::DeleteQueueRequest& request, storage::v1::Command* command);

// Checks the name of a queue that a call is about to destroy, so it has no default.
Refusal CheckNamedQueue(const std::string& queue);

void FillSettings(const storage::v1::QueueSettings& from, v1::QueueSettings* to);
// Those of a queue that its first task creates.
void FillDefaultSettings(const ApiSettings& settings, v1::QueueSettings* to);
void FillSettings(const storage::v1::GroupSettings& from, v1::GroupSettings* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_QUEUE_CHANGES_H_
