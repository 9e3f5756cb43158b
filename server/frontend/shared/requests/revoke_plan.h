// Checks the requests for revokes, and turns them into commands and queries.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_REVOKE_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_REVOKE_PLAN_H_

#include <string>

#include "fila/storage/v1/revocation.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

Refusal PlanRevoke(const v1::RevokeRequest& request, const ApiSettings& settings, std::string* command);

Refusal PlanRevokedCheck(const v1::CheckRevokedRequest& request, const ApiSettings& settings,
                         storage::v1::RevocationQuery* query);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_REVOKE_PLAN_H_
