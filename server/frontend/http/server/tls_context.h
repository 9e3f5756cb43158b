// The TLS context for new HTTP connections. It is made again when the certificates change.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_TLS_CONTEXT_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_TLS_CONTEXT_H_

#include <boost/asio/ssl.hpp>
#include <memory>

#include "absl/status/status.h"
#include "server/security/tls_in_use.h"

namespace fila::http {

// One thread.
class TlsContext {
 public:
  // `tls` outlives this. Null: plain text.
  explicit TlsContext(const security::TlsInUse* tls) : tls_(tls) {}

  // Makes a context for what is in use, unless there is one. INVALID_ARGUMENT: OpenSSL refuses.
  absl::Status Load();
  // The current context; null: plain text.
  std::shared_ptr<boost::asio::ssl::context> Current();

 private:
  const security::TlsInUse* const tls_;
  std::shared_ptr<const security::TlsMaterial> material_;  // of context_
  std::shared_ptr<boost::asio::ssl::context> context_;
};

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_TLS_CONTEXT_H_
