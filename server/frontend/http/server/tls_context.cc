#include "server/frontend/http/server/tls_context.h"

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila::http {
namespace {

using boost::asio::ssl::context;

absl::StatusOr<std::shared_ptr<context>> Make(const security::TlsMaterial& material) {
  SSL_CTX* const handle = SSL_CTX_new(TLS_server_method());
  if (handle == nullptr) return absl::ResourceExhaustedError("out of memory");
  auto made = std::make_shared<context>(handle);
  made->set_options(context::default_workarounds | context::no_sslv3 | context::no_tlsv1 | context::no_tlsv1_1 |
                    context::no_compression);
  if (absl::Status status = security::UseInContext(material, handle); !status.ok()) return status;
  if (material.authorities.trust != nullptr) made->set_verify_mode(boost::asio::ssl::verify_peer);
  // No client can resume a session: that would not repeat the client's intermediate certificates, which pages need.
  SSL_CTX_set_session_cache_mode(handle, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(handle, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(handle, 0);
  return made;
}

}  // namespace

absl::Status TlsContext::Load() {
  if (tls_ == nullptr) return absl::OkStatus();
  const std::shared_ptr<const security::TlsMaterial> material = tls_->material();
  if (material == material_) return absl::OkStatus();
  const absl::StatusOr<std::shared_ptr<context>> made = Make(*material);
  if (!made.ok()) return absl::InvalidArgumentError(absl::StrCat("--tls_cert: ", made.status().message()));
  context_ = *made;
  material_ = material;
  return absl::OkStatus();
}

std::shared_ptr<boost::asio::ssl::context> TlsContext::Current() {
  // The loader has tried the same material, so this fails only for lack of memory.
  if (const absl::Status status = Load(); !status.ok()) {
    LOG_EVERY_T(ERROR, 60) << "http_certificate_unchanged reason=" << Quoted(status.message());
  }
  return context_;
}

}  // namespace fila::http
