// What one caller can do in one call, by the method's row in the table of methods.h.
#ifndef FILA_SERVER_FRONTEND_SHARED_ACCESS_PERMIT_H_
#define FILA_SERVER_FRONTEND_SHARED_ACCESS_PERMIT_H_

#include <optional>
#include <string>
#include <string_view>

#include "server/frontend/shared/access/authorization.h"
#include "server/frontend/shared/access/methods.h"

namespace fila::api {

// A plain value. Without a rule, it allows nothing.
struct Permit {
  const MethodRule* rule = nullptr;
  security::Caller caller = {};
  std::string address = {};  // the caller's; only for audited methods and denied calls

  // `queue` is absent if the call has not named one. If its scope IsCheckedLater, call this again for each queue.
  Refusal Check(std::optional<std::string_view> queue) const;
  // The same during a long call, with the newest files of `access`, which can be null.
  Refusal Renew(const security::Access* access, std::optional<std::string_view> queue);
  // Whether the caller has the method's permission for at least one queue.
  bool CoversAnyQueue() const;
  bool CoversAllQueues() const;
  bool audited() const { return rule != nullptr && rule->audit == Audit::kAudited; }
  // Logs the call if its method is audited. Without a queue, it concerns all of them. `details` is as from AuditText.
  void Log(std::optional<std::string_view> queue, std::string_view details) const;
  // Logs that the caller lacks a permission, within the limits of server/security/refusal_log.h.
  void LogDenied(std::optional<std::string_view> queue) const;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_ACCESS_PERMIT_H_
