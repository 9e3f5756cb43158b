// QueueService.Revoke and CheckRevoked.
#include <string>
#include <utility>

#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/revoke_plan.h"

namespace fila::api {
namespace {

grpc::ServerUnaryReactor* Revoke(const Arrival& arrival, const v1::RevokeRequest&, std::string&& command,
                                 v1::RevokeResponse* response) {
  return StartCommand(arrival, CommandClass::kFollowUp, std::move(command), [response](const auto& result) {
    if (!result.has_revoke()) return ToGrpcStatus(Unreadable());
    response->set_more(result.revoke().more());
    response->set_leased(result.revoke().leased());
    return grpc::Status::OK;
  });
}

grpc::ServerUnaryReactor* CheckRevoked(const Arrival& arrival, const v1::CheckRevokedRequest&,
                                       storage::v1::RevocationQuery&& query, v1::CheckRevokedResponse* response) {
  auto read = [backend = arrival.env->backend, query = std::move(query), response](std::string*) {
    const absl::StatusOr<storage::v1::RevocationPage> page = backend->reads().FindRevocations(query);
    if (!page.ok()) return ReadError(page.status(), query.queue());
    for (int i = 0; i < page->revoked_us_size(); ++i) {
      if (page->revoked_us(i) == 0) continue;
      (*response->mutable_revoke_times())[query.task_ids(i)] = ToProto(absl::FromUnixMicros(page->revoked_us(i)));
    }
    return grpc::Status::OK;
  };
  return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, std::move(read));
}

}  // namespace

void AddRevokeMethods(EntryService* service) {
  service->Unary("Revoke", &PlanRevoke, &Revoke);
  service->Unary("CheckRevoked", &PlanRevokedCheck, &CheckRevoked);
}

}  // namespace fila::api
