#include "server/frontend/shared/requests/revoke_plan.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "fila/storage/v1/command.pb.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

constexpr int kKeysPerCallMax = 1000;

Refusal CheckKeyCount(int count, const char* field) {
  if (count >= 1 && count <= kKeysPerCallMax) return std::nullopt;
  return BadField(field, "REVOKE_KEY_COUNT", "must have 1-1000 entries");
}

Error BadRevokeKey(std::string field) {
  return BadField(std::move(field), "REVOKE_KEY_INVALID", "must have 1-128 bytes and no control characters");
}

}  // namespace

Refusal PlanRevoke(const v1::RevokeRequest& request, const ApiSettings&, std::string* command) {
  if (Refusal refusal = CheckScopeName(request.scope())) return refusal;
  if (Refusal refusal = CheckKeyCount(request.keys_size(), "keys")) return refusal;
  for (int i = 0; i < request.keys_size(); ++i) {
    if (!IsTaskId(request.keys(i))) return BadRevokeKey(absl::StrCat("keys[", i, "]"));
  }
  storage::v1::Command made;
  made.mutable_revoke()->set_scope(request.scope());
  *made.mutable_revoke()->mutable_keys() = request.keys();
  *command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanRevokedCheck(const v1::CheckRevokedRequest& request, const ApiSettings&,
                         storage::v1::RevocationQuery* query) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (Refusal refusal = CheckScopeName(request.scope())) return refusal;
  if (Refusal refusal = CheckKeyCount(request.tasks_size(), "tasks")) return refusal;
  query->set_queue(QueueOrDefault(request.queue()));
  query->set_scope(request.scope());
  for (int i = 0; i < request.tasks_size(); ++i) {
    const v1::RevocableTask& task = request.tasks(i);
    if (!IsTaskId(task.task_id())) return BadTaskId(absl::StrCat("tasks[", i, "].task_id"));
    if (!IsTaskId(task.key())) return BadRevokeKey(absl::StrCat("tasks[", i, "].key"));
    query->add_task_ids(task.task_id());
    query->add_keys(task.key());
  }
  return std::nullopt;
}

}  // namespace fila::api
