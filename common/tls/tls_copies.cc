#include "common/tls/tls_copies.h"

namespace fila {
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

// The certificate and its key share a file, so that they change together. gRPC reads that file once for each, and
// starts again if the modification time has changed in between.
absl::Status TlsCopies::Replace(const std::string& authorities, const std::string& certificate,
                                const std::string& key) {
  if (!authorities.empty()) {
    if (absl::Status status = authorities_.Replace(authorities); !status.ok()) return status;
  }
  if (certificate.empty()) return absl::OkStatus();
  return identity_.Replace(BlocksOfKind(certificate, "CERTIFICATE") + BlocksOfKind(key, "PRIVATE KEY"));
}

}  // namespace fila
