#include "server/frontend/shared/access/authorization.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/text/quoted.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

using security::Caller;
using security::Permission;

absl::string_view NameOf(Permission permission) {
  switch (permission) {
    case Permission::kEnqueue:
      return "enqueue";
    case Permission::kDequeue:
      return "dequeue";
    case Permission::kAdmin:
      return "admin";
    case Permission::kMonitor:
      return "monitor";
    case Permission::kBroadcast:
      return "broadcast";
    case Permission::kListen:
      return "listen";
    case Permission::kStatus:
      return "status";
    case Permission::kRevoke:
      return "revoke";
  }
  return "";
}

const char* CoveredBy(Permission permission) {
  if (permission == Permission::kRevoke) return "scope";
  return permission == Permission::kBroadcast || permission == Permission::kListen ? "channel" : "queue";
}

// Without a queue, the message says `instead`.
Error Denied(const Caller& caller, Permission permission, const std::string& queue, const char* instead = "") {
  const char* const kind = CoveredBy(permission);
  return {.code = grpc::StatusCode::PERMISSION_DENIED,
          .reason = "PERMISSION_DENIED",
          .message = absl::StrCat("The caller ", Quoted(caller.name()), " lacks the permission \"", NameOf(permission),
                                  "\" for ", queue.empty() ? instead : absl::StrCat("the ", kind, " ", Quoted(queue)),
                                  "; the node's auth file can grant it."),
          .metadata = {{"caller", caller.name()}, {"permission", std::string(NameOf(permission))}, {kind, queue}}};
}

}  // namespace

Refusal Authorize(const Caller& caller, Permission permission, std::string_view queue) {
  const absl::string_view name(queue.data(), queue.size());
  const absl::string_view known = name.empty() ? absl::string_view(kDefaultQueue.data(), kDefaultQueue.size()) : name;
  if (caller.May(permission, known)) return std::nullopt;
  const bool part_of_admin = permission == Permission::kMonitor || permission == Permission::kStatus;
  if (part_of_admin && caller.May(Permission::kAdmin, known)) return std::nullopt;
  return Denied(caller, permission, std::string(known));
}

Refusal AuthorizeEverywhere(const Caller& caller, Permission permission) {
  if (caller.MayEverywhere(permission)) return std::nullopt;
  if (permission == Permission::kMonitor && caller.MayEverywhere(Permission::kAdmin)) return std::nullopt;
  return Denied(caller, permission, "", "all queues");
}

Refusal AuthorizeSomewhere(const Caller& caller, Permission permission) {
  if (caller.MaySomewhere(permission)) return std::nullopt;
  if (permission == Permission::kMonitor && caller.MaySomewhere(Permission::kAdmin)) return std::nullopt;
  return Denied(caller, permission, "", "any queue");
}

Error Unauthenticated(const absl::Status& status) {
  return {.code = grpc::StatusCode::UNAUTHENTICATED,
          .reason = "UNAUTHENTICATED",
          .message = absl::StrCat("This node rejects the call: ", status.message(), ". Nothing was done.")};
}

}  // namespace fila::api
