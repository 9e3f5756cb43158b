// Copies the task state between nodes. Each copy has its own gRPC stream and connection, so it delays no heartbeat.
#ifndef FILA_SERVER_TRANSPORT_SERVICES_STATE_COPY_H_
#define FILA_SERVER_TRANSPORT_SERVICES_STATE_COPY_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/state.pb.h"
#include "server/transport/mesh.h"

namespace fila::transport {

// Copies that a node sends at the same time. Each uses a thread.
inline constexpr size_t kStateCopiesMax = 2;
// If a receiver reads nothing for this long, its copy ends. It blocks other receivers, and the disk must keep the
// copied state for it.
inline constexpr std::chrono::seconds kStatePartTimeout{30};

// A copy that is being sent. One thread.
class StateParts {
 public:
  virtual ~StateParts() = default;
  // Returns the next part, or nothing after the last one. Blocks on the disk.
  virtual absl::StatusOr<std::optional<peer::v1::CopyStateResponse>> Next() = 0;
};

// Makes the copies that a node sends. Implemented by server/node. Thread-safe.
class StateGiver {
 public:
  virtual ~StateGiver() = default;
  // Starts a copy of the current state. Blocks on the disk.
  virtual absl::StatusOr<std::unique_ptr<StateParts>> GiveState() = 0;
  // Whether the node is a peer, and so may have a copy.
  virtual bool Lists(NodeId /*node*/) const { return true; }
  // This node's cluster; empty while it is blank.
  virtual std::string ClusterId() const = 0;
};

// The sending side. At the end, first call Stop, then shut the gRPC server down, then destroy this.
class StateServer {
 public:
  // `giver` and `security` outlive the server. With `security`, only peers get a copy, and only while their certificate
  // is valid.
  static std::unique_ptr<StateServer> Make(NodeId self, StateGiver* giver, const security::PeerSecurity* security,
                                           std::chrono::milliseconds part_timeout = kStatePartTimeout);

  virtual ~StateServer() = default;

  // Register this with the node's server, set up by ConfigurePeerServer.
  virtual grpc::Service* service() = 0;
  // Ends running copies, and refuses new ones.
  virtual void Stop() = 0;
};

// The receiving side. Thread-safe.
class StateClient {
 public:
  static std::unique_ptr<StateClient> Make(const MeshOptions& options);

  virtual ~StateClient() = default;

  // Calls `take` for each part, in order, on this thread. An error from `take` ends the copy. The next part is read
  // after `take` has returned, so only a few parts are in memory. Returns OK after the last part. Blocks.
  virtual absl::Status Copy(NodeId source, const std::string& cluster_id,
                            const std::function<absl::Status(const peer::v1::CopyStateResponse&)>& take) = 0;
  // Running copies and new ones end with an error.
  virtual void Stop() = 0;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_SERVICES_STATE_COPY_H_
