// Warns before certificates expire: from then on, nodes and clients reject each other.
#ifndef FILA_SERVER_SECURITY_EXPIRY_H_
#define FILA_SERVER_SECURITY_EXPIRY_H_

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "server/security/tls_loader.h"

namespace fila::security {

// The log warns so long before.
inline constexpr absl::Duration kExpiryWarning = absl::Hours(30 * 24);

// When the first of the certificates and revocation lists in `pem` expires; InfiniteFuture if none does.
absl::Time FirstExpiry(absl::string_view pem);

// Watches the certificates that a node uses. Thread-safe.
class Expiry {
 public:
  // Logs a warning if what is in use expires soon: once a day, and after a change.
  void Check(const LoadedFile& loaded, absl::Time now);
  // When the first certificate of each setting expires, as of the last Check.
  std::vector<std::pair<std::string, absl::Time>> Read() const;

 private:
  struct File {
    std::string pem;
    absl::Time expires = absl::InfiniteFuture();
    absl::Time warned = absl::InfinitePast();
  };

  mutable std::mutex mutex_;
  std::map<std::string, File> files_;  // by setting; guarded by mutex_
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_EXPIRY_H_
