// Decides what each caller can do: identifies the caller of a call and knows the caller's permissions.
#ifndef FILA_SERVER_SECURITY_ACCESS_H_
#define FILA_SERVER_SECURITY_ACCESS_H_

#include <memory>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "server/security/auth_file.h"
#include "server/security/trust.h"
#include "server/security/watched_file.h"

namespace fila::security {

// What a call sends to prove who makes it.
struct Proof {
  absl::string_view authorization = {};  // the metadata entry or HTTP header of that name, "Bearer TOKEN"; can be empty
  CertificateText certificate = {};      // of the connection; can be empty
  bool without_tls = false;              // the client's protocol has no certificates, so it needs a token
};

// The caller of a call. A value that the call keeps until it ends. It contains no token.
class Caller {
 public:
  Caller() = default;

  // A caller with all permissions, for nodes that check nobody.
  static Caller Anyone() { return {}; }

  // The name in the auth file or, without one, in the certificate; empty for Anyone.
  const std::string& name() const;
  // Whether the caller has `permission` for `queue` ("default", not empty). kMonitor does not depend on the queue.
  bool May(Permission permission, absl::string_view queue) const;
  // Whether the caller has `permission` for all queues, including future ones. Calls about the whole cluster need
  // kAdmin for all queues.
  bool MayEverywhere(Permission permission) const;
  // Whether the caller has `permission` for at least one queue, which need not exist.
  bool MaySomewhere(Permission permission) const;

 private:
  friend class Access;

  std::shared_ptr<const CallerEntry> entry_;  // null: Anyone
  std::string token_hash_;                    // of the token in the call; empty: none
  bool without_tls_ = false;
  std::string leaf_;  // PEM, from the connection
  std::string chain_;
};

// Thread-safe.
class Access {
 public:
  struct Options {
    std::string auth_file;           // empty: every caller with a valid certificate has all permissions
    const Trust* clients = nullptr;  // checks clients' certificates; null: they need none
  };

  // INVALID_ARGUMENT: the auth file can't be read or has an error; the message names the line. `clients` outlives this.
  static absl::StatusOr<std::unique_ptr<Access>> Open(const Options& options);

  // The token identifies the caller. Without a token, the certificate does. Without either, the caller is `anonymous`,
  // if the file has such a caller. UNAUTHENTICATED: a required certificate is missing or invalid, or the token is
  // missing or unknown. The message is for the caller and reveals nothing new to it.
  absl::StatusOr<Caller> Authenticate(const Proof& proof) const;

  // Whether Authenticate admits the call only for a valid token. If not, a page of another site could have made it from
  // its visitor's browser, which adds the certificate by itself. Cheap, and does not look at the certificate.
  bool TokenDecides(const Proof& proof) const;

  // For calls that everybody can make who can connect: checks only the certificate, if one is required.
  absl::Status CheckConnection(const CertificateText& certificate) const;

  // Repeats Authenticate during a long call, in case the files have changed. If OK, it updates the caller's
  // permissions.
  absl::Status Recheck(Caller* caller) const;

  // Reads the file again if it has changed. A file with errors changes nothing and is logged once.
  void Reload();
  // Whether the last Reload found a file that it can't use. Only for the thread that calls Reload.
  bool reload_failed() const { return reload_failed_; }

 private:
  Access(const Options& options, std::shared_ptr<const AuthTable> table, WatchedFile file);

  std::shared_ptr<const AuthTable> table() const;
  // Finds the caller's entry; null: Anyone.
  absl::StatusOr<std::shared_ptr<const CallerEntry>> Find(const std::string& token_hash,
                                                          const CertificateText& certificate, bool without_tls) const;

  const Options options_;
  WatchedFile file_;
  bool reload_failed_ = false;
  mutable std::mutex mutex_;
  std::shared_ptr<const AuthTable> table_;  // guarded by mutex_; null without a file
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_ACCESS_H_
