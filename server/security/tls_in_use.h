// The certificate, key and authorities that one side of a node uses now. TlsLoader decides what they are.
#ifndef FILA_SERVER_SECURITY_TLS_IN_USE_H_
#define FILA_SERVER_SECURITY_TLS_IN_USE_H_

#include <memory>
#include <mutex>

#include "absl/status/status.h"
#include "common/tls/tls_copies.h"
#include "server/security/tls_material.h"
#include "server/security/trust.h"

namespace fila::security {

// Thread-safe, but only one thread calls Replace.
class TlsInUse final : public Trust {
 public:
  // `material` was read from `files`.
  TlsInUse(const TlsFiles& files, TlsMaterial material);

  // Another object after each Replace.
  std::shared_ptr<const TlsMaterial> material() const;
  // The checked copies. On a system that can't make any, such as one without /proc, these are the original files.
  const TlsFiles& files_for_grpc() const { return files_for_grpc_; }
  // With the current authorities. There must be some.
  absl::StatusOr<CertificateNames> Verify(const CertificateText& text, Role role) const override;

  // Fails only if the system is out of memory or descriptors. Then try again.
  absl::Status Replace(TlsMaterial material);

 private:
  absl::Status Copy(const TlsMaterial& material);

  TlsCopies copies_;
  bool has_copies_ = false;
  TlsFiles files_for_grpc_;
  mutable std::mutex mutex_;
  std::shared_ptr<const TlsMaterial> material_;  // guarded by mutex_
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_TLS_IN_USE_H_
