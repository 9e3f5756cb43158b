#include "server/security/tls_in_use.h"

#include <string>
#include <utility>

#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila::security {
namespace {

// The blocks of `pem` whose label ends with `kind`. A key's file can also hold certificates, and the other way round.
std::string BlocksOfKind(const std::string& pem, const std::string& kind) {
  std::string blocks;
  for (size_t begin = pem.find("-----BEGIN "); begin != std::string::npos;) {
    const size_t next = pem.find("-----BEGIN ", begin + 1);
    const std::string block = pem.substr(begin, next - begin);
    if (block.find(kind + "-----") < block.find('\n')) blocks += block + "\n";
    begin = next;
  }
  return blocks;
}

}  // namespace

TlsInUse::TlsInUse(const TlsFiles& files, TlsMaterial material)
    : files_for_grpc_(files), material_(std::make_shared<const TlsMaterial>(std::move(material))) {
  if (const absl::Status status = Copy(*material_); !status.ok()) {
    LOG(WARNING) << "reloads_unchecked reason=" << Quoted(status.message());
    return;
  }
  has_copies_ = true;
  files_for_grpc_ = {.certificate = identity_.path(),
                     .key = identity_.path(),
                     .authorities = files.authorities.empty() ? "" : authorities_.path()};
}

std::shared_ptr<const TlsMaterial> TlsInUse::material() const {
  const std::lock_guard lock(mutex_);
  return material_;
}

absl::StatusOr<CertificateNames> TlsInUse::Verify(const CertificateText& text, Role role) const {
  return material()->authorities.trust->Verify(text, role);
}

absl::Status TlsInUse::Replace(TlsMaterial material) {
  if (has_copies_) {
    if (absl::Status status = Copy(material); !status.ok()) return status;
  }
  const std::lock_guard lock(mutex_);
  material_ = std::make_shared<const TlsMaterial>(std::move(material));
  return absl::OkStatus();
}

// The certificate and its key share a file, so that they change together. gRPC reads that file once for each, and
// starts again if the modification time has changed in between.
absl::Status TlsInUse::Copy(const TlsMaterial& material) {
  if (material.authorities.trust != nullptr) {
    if (absl::Status status = authorities_.Replace(material.authorities.pem); !status.ok()) return status;
  }
  return identity_.Replace(BlocksOfKind(material.identity.certificate, "CERTIFICATE") +
                           BlocksOfKind(material.identity.key, "PRIVATE KEY"));
}

}  // namespace fila::security
