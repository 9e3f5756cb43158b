// Decides which certificates are valid: X.509 path validation (RFC 5280) by OpenSSL. It works at any time, not only
// when a connection is made, because a certificate can be revoked, or its authority replaced, during a call.
#ifndef FILA_SERVER_SECURITY_TRUST_H_
#define FILA_SERVER_SECURITY_TRUST_H_

#include <chrono>
#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "server/security/certificate.h"

namespace fila::security {

// The certificate of the other end of a connection, as PEM. The views point to gRPC's text or to a copy.
struct CertificateText {
  absl::string_view leaf = {};   // its own certificate; empty: none
  absl::string_view chain = {};  // the ones between it and an authority; may repeat the leaf
};

// The role of the other end. A certificate can be limited to one role.
enum class Role : uint8_t { kClient, kServer };

// How long a positive result is cached. Checking signatures takes 0.1 ms, and each call needs a check.
inline constexpr std::chrono::seconds kVerdictAge{5};

// A set of authorities and revocation lists. Thread-safe.
class Trust {
 public:
  virtual ~Trust() = default;

  // `pem` contains at least one authority's certificate, and optionally revocation lists. Certificates of an authority
  // without a list can't be revoked; if its list has expired, they are rejected. INVALID_ARGUMENT: the message
  // continues "this file ...".
  static absl::StatusOr<std::shared_ptr<const Trust>> Parse(absl::string_view pem);

  // Checks the certificate now. UNAUTHENTICATED: no authority here has issued it, or it is revoked or has expired; the
  // message says which. Positive results are cached for kVerdictAge.
  virtual absl::StatusOr<CertificateNames> Verify(const CertificateText& text, Role role) const = 0;
};

// Whether Trust::Verify has failed because a certificate is revoked.
bool IsRevocation(const absl::Status& verdict);

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_TRUST_H_
