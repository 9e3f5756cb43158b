// Passes broadcasts between nodes. Each peer gets its own connection for this at the first broadcast, so that they
// delay no heartbeat. Nothing is repeated or kept for a peer that can't be reached.
#ifndef FILA_SERVER_TRANSPORT_SERVICES_RELAY_H_
#define FILA_SERVER_TRANSPORT_SERVICES_RELAY_H_

#include <functional>
#include <memory>
#include <string>

#include "fila/v1/broadcast.pb.h"
#include "server/transport/mesh.h"

namespace fila::transport {

// Thread-safe. At the end, first call Stop, then shut the gRPC server down, then destroy this.
class Relay {
 public:
  // Hands what a peer has sent to this node's listeners.
  using Deliver = std::function<v1::PublishResponse(const v1::PublishRequest&)>;

  // `cluster_id` returns this node's cluster; empty while it is blank. Peers that are `absent` get nothing.
  static std::unique_ptr<Relay> Make(const MeshOptions& options, std::function<std::string()> cluster_id,
                                     Deliver deliver, std::function<bool(NodeId)> absent);

  virtual ~Relay() = default;

  // Register this with the node's server.
  virtual grpc::Service* service() = 0;
  // Sends to all peers, adds their listeners to `response`, and calls `done` on any thread. It does not wait for a peer
  // that failed the last time, so a dead node slows only the first calls down. Never blocks.
  virtual void Send(const v1::PublishRequest& request, v1::PublishResponse* response, std::function<void()> done) = 0;
  // Cancels what is being sent, and waits for that. Later calls reach no peer.
  virtual void Stop() = 0;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_SERVICES_RELAY_H_
