// Identifies callers and checks their permissions. Only the node that receives a call checks it. The leader trusts
// calls that other nodes forward.
#ifndef FILA_SERVER_FRONTEND_SHARED_ACCESS_AUTHORIZATION_H_
#define FILA_SERVER_FRONTEND_SHARED_ACCESS_AUTHORIZATION_H_

#include <string_view>

#include "absl/status/status.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/security/access.h"

namespace fila::api {

// The HTTP API calls these services from within the process, and passes on its client's certificate under this name.
inline constexpr char kForwardedCertificate[] = "fila-certificate-bin";

// Fails with PERMISSION_DENIED if the caller lacks the permission for this queue. An empty name means "default". The
// permission to administer a queue (kAdmin) includes kMonitor and kStatus.
Refusal Authorize(const security::Caller& caller, security::Permission permission, std::string_view queue);

// The same for calls that affect all queues or the cluster.
Refusal AuthorizeEverywhere(const security::Caller& caller, security::Permission permission);

// Fails if the caller has the permission for no queue at all.
Refusal AuthorizeSomewhere(const security::Caller& caller, security::Permission permission);

// The error for a caller that `security::Access` rejects.
Error Unauthenticated(const absl::Status& status);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_ACCESS_AUTHORIZATION_H_
