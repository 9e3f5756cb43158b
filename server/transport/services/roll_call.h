// Asks other nodes which workers call them, and answers their questions. Each peer gets its own connection for this at
// the first question, so that a long answer delays no heartbeat.
#ifndef FILA_SERVER_TRANSPORT_SERVICES_ROLL_CALL_H_
#define FILA_SERVER_TRANSPORT_SERVICES_ROLL_CALL_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "fila/peer/v1/roll_call.pb.h"
#include "server/transport/mesh.h"

namespace fila::transport {

// Thread-safe. At the end, first call Stop, then shut the gRPC server down, then destroy this.
class RollCall {
 public:
  using Report = std::function<peer::v1::RollCallResponse()>;
  using Answers = std::map<NodeId, std::shared_ptr<const peer::v1::RollCallResponse>>;

  // `cluster_id` returns this node's cluster, and `report` its workers.
  static std::unique_ptr<RollCall> Make(const MeshOptions& options, std::function<std::string()> cluster_id,
                                        Report report);

  virtual ~RollCall() = default;

  // Register this with the node's server.
  virtual grpc::Service* service() = 0;
  // Waits up to half a second for the answers. It does not wait for a peer that was late in the last few seconds, but
  // takes its previous answer if that is recent. So a slow node slows only a few calls down.
  virtual Answers Ask(const std::vector<NodeId>& nodes) = 0;
  // Cancels the open questions, and waits for that. Later ones get no answer.
  virtual void Stop() = 0;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_SERVICES_ROLL_CALL_H_
