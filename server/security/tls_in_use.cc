#include "server/security/tls_in_use.h"

#include <utility>

#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila::security {

TlsInUse::TlsInUse(const TlsFiles& files, TlsMaterial material)
    : files_for_grpc_(files), material_(std::make_shared<const TlsMaterial>(std::move(material))) {
  if (const absl::Status status = Copy(*material_); !status.ok()) {
    LOG(WARNING) << "reloads_unchecked reason=" << Quoted(status.message());
    return;
  }
  has_copies_ = true;
  files_for_grpc_ = {.certificate = copies_.identity_path(),
                     .key = copies_.identity_path(),
                     .authorities = copies_.authorities_path()};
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

absl::Status TlsInUse::Copy(const TlsMaterial& material) {
  return copies_.Replace(material.authorities.pem, material.identity.certificate, material.identity.key);
}

}  // namespace fila::security
