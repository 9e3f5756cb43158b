#include "server/frontend/grpc/queue/worker_calls.h"

#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

// The HTTP API's own calls have gRPC's user agent, so it passes on that of its client.
std::string_view UserAgentOf(const grpc::CallbackServerContext& context) {
  const auto& metadata = context.client_metadata();
  auto found = metadata.find(kForwardedAgent);
  if (found == metadata.end()) found = metadata.find("user-agent");
  return found == metadata.end() ? std::string_view() : std::string_view(found->second.data(), found->second.size());
}

// The result refers to the arguments.
WorkerCall CallOf(std::string_view user_agent, const std::string& address, const std::string& queue,
                  const std::string& worker_id, const v1::WorkerInfo& info) {
  return {.queue = QueueOrDefault(queue),
          .worker_id = worker_id,
          .host = info.host(),
          .library = info.library(),
          .user_agent = user_agent,
          .address = address};
}

}  // namespace

WorkerRegistry::Visit OpenVisit(WorkerRegistry* workers, const grpc::CallbackServerContext& context,
                                const storage::v1::LeaseCommand& lease, const v1::WorkerInfo& info) {
  return workers->Open(CallOf(UserAgentOf(context), CallerAddress(context), lease.queue(), lease.worker_id(), info));
}

void HearWorker(const Arrival& arrival, const std::string& queue, const v1::LeaseRef& lease) {
  arrival.env->workers->HearHolder(QueueOrDefault(queue), lease.lease_token(), absl::ZeroDuration());
}

void HearWorker(const Arrival& arrival, const std::string& queue, const v1::ExtendLeaseRequest& request) {
  WorkerRegistry& workers = *arrival.env->workers;
  const absl::Duration lease =
      IsZero(request.lease_duration()) ? arrival.env->settings.lease_default : FromProto(request.lease_duration());
  if (request.worker_id().empty()) {
    return workers.HearHolder(QueueOrDefault(queue), request.leases(0).lease_token(), lease);
  }
  const std::string_view agent = arrival.direct != nullptr ? arrival.direct->user_agent : UserAgentOf(*arrival.context);
  workers.Hear(CallOf(agent, CallerAddress(arrival), queue, request.worker_id(), request.worker_info()), lease);
}

}  // namespace fila::api
