// gRPC 1.51 can take new certificates only from files. It takes them unchecked, and an empty one ends the process. So
// it watches these copies of what has passed our checks.
#ifndef FILA_COMMON_TLS_TLS_COPIES_H_
#define FILA_COMMON_TLS_TLS_COPIES_H_

#include <string>

#include "absl/status/status.h"
#include "common/tls/memory_file.h"

namespace fila {

// One thread at a time.
class TlsCopies {
 public:
  // All are PEM. An empty `authorities` or `certificate` means that there is none.
  absl::Status Replace(const std::string& authorities, const std::string& certificate, const std::string& key);

  // Each is empty until Replace has stored its content. The first has the certificate and its key.
  std::string identity_path() const { return identity_.path(); }
  std::string authorities_path() const { return authorities_.path(); }

 private:
  MemoryFile identity_;
  MemoryFile authorities_;
};

}  // namespace fila

#endif  // FILA_COMMON_TLS_TLS_COPIES_H_
