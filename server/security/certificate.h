// The names that a certificate is issued to.
#ifndef FILA_SERVER_SECURITY_CERTIFICATE_H_
#define FILA_SERVER_SECURITY_CERTIFICATE_H_

#include <optional>
#include <string>
#include <vector>

#include "common/cluster/ids.h"

namespace fila::security {

// The names that a certificate is issued to.
struct CertificateNames {
  std::string common_name;  // may be empty
  std::vector<std::string> uris;
  std::vector<std::string> dns;
};

// The node of the URI "spiffe://fila/node/7". Empty unless the names have exactly one valid URI of this kind.
std::optional<NodeId> NodeOf(const CertificateNames& names);

// Largest PEM file of certificates or keys.
inline constexpr size_t kPemFileBytesMax = size_t{4} << 20;

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_CERTIFICATE_H_
