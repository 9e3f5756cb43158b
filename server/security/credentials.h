// A node's gRPC credentials for accepted and opened connections. New connections follow a change of the TlsInUse
// within a second.
#ifndef FILA_SERVER_SECURITY_CREDENTIALS_H_
#define FILA_SERVER_SECURITY_CREDENTIALS_H_

#include <memory>

#include "common/cluster/ids.h"
#include "server/security/trust.h"

namespace grpc {
class AuthContext;
class ChannelCredentials;
class ServerCredentials;
namespace experimental {
class CertificateProviderInterface;
}
}  // namespace grpc

namespace fila::security {

class TlsInUse;

// For connections from clients. They need a certificate if `tls` has authorities. `tls` outlives the credentials.
std::shared_ptr<grpc::ServerCredentials> ServerCredentialsFor(const TlsInUse* tls);

// The certificate of the other end of a call's connection; empty without TLS or without a certificate. Valid as long as
// `context`.
CertificateText CertificateOf(const grpc::AuthContext& context);

// Identifies the other end of a connection between nodes. Each node has a certificate with the URI
// spiffe://fila/node/<id>. Thread-safe.
class PeerSecurity {
 public:
  // `tls` has authorities, and outlives this and its credentials.
  explicit PeerSecurity(const TlsInUse* tls);

  // For connections from peers to this node. The peer needs the certificate of a node.
  std::shared_ptr<grpc::ServerCredentials> server_credentials() const;
  // For a connection to `peer`. It fails if the other end does not have that node's certificate.
  std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsFor(NodeId peer) const;

  // The node that this certificate belongs to. UNAUTHENTICATED: there is none, or it is not valid.
  absl::StatusOr<NodeId> Identify(const CertificateText& certificate, Role role) const;

 private:
  // Has a thread of its own. All connections share it.
  const std::shared_ptr<grpc::experimental::CertificateProviderInterface> provider_;
  const Trust* const trust_;
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_CREDENTIALS_H_
