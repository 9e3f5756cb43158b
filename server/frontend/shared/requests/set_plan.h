// Checks the requests of SetService, and turns sets into what the log and the callers see. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_SET_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_SET_PLAN_H_

#include "fila/storage/v1/command.pb.h"
#include "fila/v1/set.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// Fills in the command that opens the set, with every default.
Refusal PlanOpenSet(const v1::OpenSetRequest& request, const ApiSettings& settings, storage::v1::Command* command);

void FillSet(const storage::v1::SetState& from, v1::TaskSet* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_SET_PLAN_H_
