// What one side of a node needs for TLS, as read from its files, and the checks of each part by itself.
#ifndef FILA_SERVER_SECURITY_TLS_MATERIAL_H_
#define FILA_SERVER_SECURITY_TLS_MATERIAL_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "common/cluster/ids.h"
#include "server/security/trust.h"

struct ssl_ctx_st;

namespace fila::security {

// Paths of PEM files.
struct TlsFiles {
  std::string certificate;  // this node's, followed by any intermediate ones
  std::string key;
  std::string authorities;  // to check the other end's certificate; empty: it needs none
};

// The files of one side: for clients, or for peers.
struct TlsSource {
  TlsFiles files;
  std::string prefix;     // of their settings: "tls" or "peer_tls"
  NodeId node = kNoNode;  // the certificate must be this node's; kNoNode: any will do
};

// As PEM.
struct Identity {
  std::string certificate;
  std::string key;

  bool operator==(const Identity&) const = default;
};

struct Authorities {
  std::string pem;
  std::shared_ptr<const Trust> trust;  // null: the other end needs no certificate
};

struct TlsMaterial {
  Identity identity;
  Authorities authorities;
};

// INVALID_ARGUMENT: "--tls_key PATH: this file WHAT". The functions below return such errors.
absl::Status WrongCertificate(const TlsSource& source, absl::string_view what);
absl::Status WrongAuthorities(const TlsSource& source, absl::string_view what);

// These read and check the files. `in_use` is null at the start, when only what can't work at all is refused. Later
// they are stricter, because there is something to fall back on, but they never refuse what is in use.
absl::StatusOr<Identity> ReadIdentity(const TlsSource& source, const Identity* in_use);
absl::StatusOr<Authorities> ReadAuthorities(const TlsSource& source, const Authorities* in_use);

// Gives the material to an OpenSSL context. INVALID_ARGUMENT: the message is OpenSSL's reason.
absl::Status UseInContext(const TlsMaterial& material, ssl_ctx_st* context);

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_TLS_MATERIAL_H_
