// gRPC's standard health service. Load balancers and clients use it to find working nodes and the leader.
#ifndef FILA_SERVER_FRONTEND_GRPC_HEALTH_SERVICE_H_
#define FILA_SERVER_FRONTEND_GRPC_HEALTH_SERVICE_H_

#include <atomic>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "grpc/health/v1/health.grpc.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/grpc/core/method_table.h"

namespace fila::api {

// "" and the names of the public services are SERVING while the node can serve clients. "fila.leader" is SERVING while
// the node leads. Thread-safe. `env` outlives the service.
class HealthService final : public MethodTable {
 public:
  using Request = grpc::health::v1::HealthCheckRequest;
  using Response = grpc::health::v1::HealthCheckResponse;
  using ServingStatus = Response::ServingStatus;

  explicit HealthService(ApiEnv* env);

  // Call this when the node's state may have changed. Notifies the watchers if it has. Cheap otherwise; never blocks.
  void Refresh();
  // Ends watches on connections whose certificate is no longer valid.
  void Recheck();
  // From now on, nothing is SERVING.
  void Leave();
  // Sends NOT_SERVING to all watchers and ends their calls. The same happens to later ones.
  void Shutdown();

 private:
  class Watcher;

  grpc::ServerUnaryReactor* Check(Context* context, const Received<Request>* request, Response* response);
  grpc::ServerWriteReactor<Response>* Watch(Context* context, const Received<Request>* request);
  // The caller holds the mutex.
  Refusal CheckWatch(const Watcher& watcher, const Received<Request>& request) const;

  // What a request asks about.
  enum class Subject { kNode, kLeader, kUnknown };
  static Subject SubjectOf(std::string_view service);
  ServingStatus StatusOf(Subject subject) const;
  void NotifyWatchers();
  // Refuses a connection that was accepted, but whose certificate is no longer valid.
  Refusal CheckConnection(const security::CertificateText& certificate) const;

  ApiEnv* const env_;
  std::atomic<bool> serving_{false};
  std::atomic<bool> leading_{false};
  std::atomic<bool> leaving_{false};
  std::atomic<bool> stopping_{false};

  std::mutex mutex_;
  std::set<Watcher*> watchers_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_HEALTH_SERVICE_H_
