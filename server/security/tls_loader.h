// The only reader of a node's certificates, keys and authorities. All ports, the links between nodes and the metrics
// get them from here, so they agree on what is in use.
//
// Changed files are used only if they pass the checks of tls_material.h, and would not cut the node off from its peers.
// Otherwise the old content stays. A certificate and its key change together. The authorities can change without them,
// so that a failed renewal never holds up a revocation.
#ifndef FILA_SERVER_SECURITY_TLS_LOADER_H_
#define FILA_SERVER_SECURITY_TLS_LOADER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "server/security/tls_in_use.h"
#include "server/security/tls_material.h"

namespace fila::security {

// The state of a certificate with its key, or of a file of authorities.
struct LoadedFile {
  std::string setting;  // such as "tls_cert" or "peer_tls_ca"
  std::string path;
  std::string pem;       // the certificates in use
  absl::Status problem;  // why those on the disk are not in use; the message begins with a flag
};

// One thread. What clients() and peers() return is thread-safe, and lives as long as the loader.
class TlsLoader {
 public:
  struct Options {
    NodeId self = kNoNode;
    TlsFiles clients = {};  // without a certificate: plain text, as the next
    TlsFiles peers = {};
  };

  // INVALID_ARGUMENT: a file can't be used; the message begins with its flag.
  static absl::StatusOr<std::unique_ptr<TlsLoader>> Open(const Options& options);

  // Null: plain text.
  const TlsInUse* clients() const { return clients_.in_use.get(); }
  const TlsInUse* peers() const { return peers_.in_use.get(); }

  // Reads all files again. Refused ones are checked each time, because a new owner or the passing of time can make them
  // usable. Logs each change and each new problem once.
  void Reload();
  // As of the last Reload.
  std::vector<LoadedFile> files() const;

 private:
  struct Offer;
  struct Side {
    Offer Read() const;
    void Take(Offer offer);

    TlsSource source;
    std::unique_ptr<TlsInUse> in_use;
    absl::Status identity_problem;
    absl::Status authorities_problem;
  };

  TlsLoader() = default;

  // Refuses the parts of `offer` with which the other nodes would reject this one.
  void KeepPeers(Offer* offer) const;

  Side clients_;
  Side peers_;
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_TLS_LOADER_H_
