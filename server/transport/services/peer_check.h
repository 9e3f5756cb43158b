// Admits only this node's peers to a service.
#ifndef FILA_SERVER_TRANSPORT_SERVICES_PEER_CHECK_H_
#define FILA_SERVER_TRANSPORT_SERVICES_PEER_CHECK_H_

#include <grpcpp/server_context.h>

#include <memory>
#include <string>

#include "server/transport/mesh.h"

namespace fila::transport {

// `request` names the sender, its cluster and the receiver. `cluster_id` is this node's.
template <typename Request>
grpc::Status CheckPeerCall(const MeshOptions& options, const std::string& cluster_id,
                           const grpc::CallbackServerContext& context, const Request& request) {
  const NodeId sender{request.node_id()};
  if (options.security != nullptr) {
    const std::shared_ptr<const grpc::AuthContext> connection = context.auth_context();
    const absl::StatusOr<NodeId> node =
        options.security->Identify(security::CertificateOf(*connection), security::Role::kClient);
    if (!node.ok() || *node != sender) return {grpc::StatusCode::UNAUTHENTICATED, "not that node's certificate"};
  }
  const bool is_peer = options.peers.Find(sender).has_value();
  if (is_peer && NodeId{request.target_id()} == options.self && request.cluster_id() == cluster_id) return {};
  return {grpc::StatusCode::FAILED_PRECONDITION, "the call is meant for another node or cluster"};
}

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_SERVICES_PEER_CHECK_H_
