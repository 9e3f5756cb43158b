// What HTTPS connections need from OpenSSL itself, beyond libcurl's options.
#ifndef FILA_CLIENT_CLI_POST_HTTP_TLS_H_
#define FILA_CLIENT_CLI_POST_HTTP_TLS_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"

struct x509_store_st;

namespace fila::cli {

// The authorities to trust. They are read once and shared, because reading the system's takes far longer than a
// handshake, and libcurl would do it for each connection. Thread-safe.
class Authorities {
 public:
  // Those in `pem` or, if that is empty, the system's. Needs LoadLibcurl. INVALID_ARGUMENT: it has no certificate.
  // FAILED_PRECONDITION: libcurl does not use our OpenSSL.
  static absl::StatusOr<Authorities> Open(const std::string& pem);

  // Prepares a connection's SSL_CTX.
  void Apply(void* ssl_context) const;

 private:
  std::shared_ptr<x509_store_st> store_;
};

// Why a server has ended a connection.
enum class TlsRefusal { kNone, kOurCertificate, kOurProtocols };

// Sets `refusal` when the connection of this SSL_CTX reads such an alert. It must outlive the connection.
void WatchForRefusal(void* ssl_context, TlsRefusal& refusal);

// Why libcurl has refused a certificate, for people. `verify_result` is OpenSSL's verdict on its chain.
std::string WhyUntrusted(long verify_result);

// Whether the server of this SSL has chosen one of the application protocols that we offered.
bool HasAgreedProtocol(const void* ssl);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_TLS_H_
