// The node's gRPC server: all public services, and other services on the same port.
#ifndef FILA_SERVER_FRONTEND_GRPC_SERVER_H_
#define FILA_SERVER_FRONTEND_GRPC_SERVER_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/common/net/listen.h"
#include "server/frontend/grpc/core/broadcast_hub.h"
#include "server/frontend/shared/connections/acceptor.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/direct_methods.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/security/access.h"

namespace grpc {
class Channel;
class ServerBuilder;
class ServerCredentials;
class Service;
}  // namespace grpc

namespace fila::api {

class WorkerCensus;
class WorkerRegistry;

struct ApiServerOptions {
  std::vector<ListeningSocket> sockets;  // at least one; served as soon as Start is called
  ApiSettings settings;
  connections::ConnectionCaps caps;
  std::shared_ptr<grpc::ServerCredentials> credentials = nullptr;  // for clients; null: plain text
  // For connections whose ClientHello has the name kPeerServerName (common/text/names.h). Null: these are treated like
  // clients.
  std::shared_ptr<grpc::ServerCredentials> peer_credentials = nullptr;
  // Callers and their permissions. Outlives the server. Null: everybody has all permissions.
  const security::Access* access = nullptr;
  std::shared_ptr<BroadcastHub> broadcasts = std::make_shared<BroadcastHub>();
  BroadcastRelay relay = [](const auto&, auto*, const auto& done) { done(); };  // by default, there is no other node
  // Set both or none. Without them, the server knows only the workers that call it.
  std::shared_ptr<WorkerRegistry> workers = nullptr;
  std::shared_ptr<WorkerCensus> census = nullptr;
  std::vector<grpc::Service*> extra_services;  // such as the service between nodes; outlive the server
  // Configures the server for the extra services. The API's own settings come later and override it. Can be empty.
  std::function<void(grpc::ServerBuilder*)> configure;
};

// Thread-safe.
class ApiServer {
 public:
  // Starts to serve. `backend` outlives the server.
  static absl::StatusOr<std::unique_ptr<ApiServer>> Start(ApiServerOptions options, Backend* backend);

  virtual ~ApiServer() = default;

  // The port that the server listens on.
  virtual int port() const = 0;
  // Calls the services from within the process. It must be gone before Shutdown.
  virtual std::shared_ptr<grpc::Channel> InProcessChannel() = 0;
  // The same for the methods that need no gRPC. Their calls must have ended before Shutdown.
  virtual DirectMethods direct_methods() const = 0;
  virtual connections::ConnectionsReading connections() const = 0;
  // Number of open streams of tasks, events or broadcasts.
  virtual size_t open_streams() = 0;
  // Call this whenever the backend's ready(), leader() or sends_away() may have changed, and every second. It notifies
  // clients that watch the node's health, and ends streams that the node can't serve. Never blocks.
  virtual void OnLeadershipChanged() = 0;
  // From now on, the health service says NOT_SERVING. Calls are still served.
  virtual void Leave() = 0;
  // Ends the streams and waiting dequeues of callers who have lost their access.
  virtual void Recheck() = 0;
  // Ends the streams, also new ones, once they have answered what they have read. Part of stopping, while the backend
  // still takes calls: the streams return tasks to their queues.
  virtual void EndStreams() = 0;
  // Accepts no more calls, lets the current ones finish until `deadline`, then cancels the rest. Returns when all have
  // ended. So the backend must answer its calls before or during this, if only with kStopping. Call it once.
  virtual void Shutdown(absl::Time deadline) = 0;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_SERVER_H_
