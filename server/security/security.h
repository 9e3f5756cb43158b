// Everything that protects a node on a network: which clients can connect and what they can do, and which nodes are
// peers. Keeps up with changes of the files.
#ifndef FILA_SERVER_SECURITY_SECURITY_H_
#define FILA_SERVER_SECURITY_SECURITY_H_

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/security/access.h"
#include "server/security/credentials.h"
#include "server/security/expiry.h"
#include "server/security/reload_report.h"
#include "server/security/tls_loader.h"

namespace fila::security {

// How often the files are read and running calls are checked again. A revocation takes effect within two intervals.
inline constexpr absl::Duration kRecheckInterval = absl::Seconds(2);

struct SecurityOptions {
  NodeId self = kNoNode;
  TlsFiles tls;           // for clients; without a certificate: plain text
  TlsFiles peer_tls;      // between nodes; without a certificate: plain text
  std::string auth_file;  // empty: everybody who can connect has all permissions
};

class Security {
 public:
  // INVALID_ARGUMENT: a file can't be used; the message begins with its flag.
  static absl::StatusOr<std::unique_ptr<Security>> Open(const SecurityOptions& options);

  // Calls Stop. By then, nothing must use the objects that this has returned.
  ~Security();

  // Checks callers; null: everybody has all permissions.
  const Access* access() const { return access_.get(); }
  // Checks peers; null: they are trusted without a check.
  const PeerSecurity* peers() const { return peers_.get(); }
  // For connections from clients; null: plain text.
  std::shared_ptr<grpc::ServerCredentials> client_credentials() const;
  const TlsInUse* client_tls() const { return tls_->clients(); }

  // When the node's certificates expire.
  const Expiry& expiry() const { return expiry_; }
  // Which changed files are not in use.
  const ReloadReport& reloads() const { return reloads_; }

  // Starts a thread that reads the files every kRecheckInterval and then calls `recheck`. It does so even if no file
  // has changed, because certificates expire. Call this once.
  void Watch(std::function<void()> recheck);
  // After this returns, `recheck` is not called again. Can be repeated.
  void Stop();

 private:
  explicit Security(const SecurityOptions& options) : options_(options) {}

  void Run(const std::function<void()>& recheck);
  // Updates expiry_ and reloads_.
  void NoteFiles();

  const SecurityOptions options_;
  std::unique_ptr<TlsLoader> tls_;
  std::unique_ptr<Access> access_;
  std::unique_ptr<PeerSecurity> peers_;
  Expiry expiry_;
  ReloadReport reloads_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopping_ = false;
  std::thread watcher_;
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_SECURITY_H_
