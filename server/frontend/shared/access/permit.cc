#include "server/frontend/shared/access/permit.h"

#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/security/refusal_log.h"

namespace fila::api {
namespace {

std::string LoggedMethod(const MethodRule& rule) { return std::string(rule.method.substr(rule.method.rfind('.') + 1)); }

std::string LoggedQueue(std::optional<std::string_view> queue) {
  return Quoted(QueueOrDefault(std::string(queue.value_or("*"))));
}

}  // namespace

Refusal Permit::Check(std::optional<std::string_view> queue) const {
  if (rule == nullptr || (rule->scope == Scope::kQueue && !queue)) {
    return Error{.code = grpc::StatusCode::PERMISSION_DENIED,
                 .reason = "PERMISSION_DENIED",
                 .message = "This is a bug in Fila: no rule says who can call this method. Please report it."};
  }
  if (!rule->permission) return std::nullopt;
  const bool names_none = queue.value_or("").empty();
  if (rule->scope == Scope::kAllQueues || (rule->scope == Scope::kQueueOrAll && names_none)) {
    return AuthorizeEverywhere(caller, *rule->permission);
  }
  if (queue) return Authorize(caller, *rule->permission, *queue);
  return rule->scope == Scope::kEachQueue ? std::nullopt : AuthorizeSomewhere(caller, *rule->permission);
}

bool Permit::CoversAnyQueue() const {
  return rule != nullptr && (!rule->permission || !AuthorizeSomewhere(caller, *rule->permission));
}

bool Permit::CoversAllQueues() const {
  return rule != nullptr && (!rule->permission || !AuthorizeEverywhere(caller, *rule->permission));
}

Refusal Permit::Renew(const security::Access* access, std::optional<std::string_view> queue) {
  if (access == nullptr) return std::nullopt;
  const absl::Status still = access->Recheck(&caller);
  return still.ok() ? Check(queue) : Unauthenticated(still);
}

void Permit::Log(std::optional<std::string_view> queue, std::string_view details) const {
  if (!audited()) return;
  LOG(INFO) << "audit method=" << LoggedMethod(*rule) << " caller=" << Quoted(caller.name())
            << " address=" << Quoted(address) << " queue=" << LoggedQueue(queue) << details;
}

void Permit::LogDenied(std::optional<std::string_view> queue) const {
  if (rule == nullptr) return;
  security::LogRefusal(
      "call_denied", address,
      absl::StrCat("caller=", Quoted(caller.name()), " method=", LoggedMethod(*rule), " queue=", LoggedQueue(queue)));
}

}  // namespace fila::api
