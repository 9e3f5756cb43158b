// A client's TLS settings, certificate and token. All come from files, which you can replace while the program runs.
// A Client keeps a connection for as long as the node accepts it. Then it connects with the new files, and repeats the
// refused calls.
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_SECURITY_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_SECURITY_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace grpc {
class ChannelCredentials;
class ClientContext;
}  // namespace grpc

namespace fila::client {

// The first three are PEM files. An empty path means that there is none.
struct SecurityFiles {
  std::string tls_ca = {};      // the authorities to trust; if set, connections use TLS
  std::string tls_cert = {};    // this client's certificate, if the servers require one; needs tls_key
  std::string tls_key = {};     // its key, without a password
  std::string token_file = {};  // contains a token to send with every call; see Security::CheckServer
};

// The contents of the TLS files.
struct TlsContents {
  std::string authorities;
  std::string certificate;
  std::string key;

  // Written out, because a producer can be compiled as C++17.
  bool operator==(const TlsContents& other) const {
    return authorities == other.authorities && certificate == other.certificate && key == other.key;
  }
};

// Thread-safe.
class Security {
 public:
  // What Reread has found.
  struct Reading {
    TlsContents tls;          // in place of a file that is unusable, what it contained before
    absl::Status problem;     // why the certificate and key in the files are unusable
    bool may_settle = false;  // the problem is new, so somebody may be replacing the files right now
  };

  // Returns INVALID_ARGUMENT if a file is missing or unusable. The message starts with the file's name. With a token,
  // it also reads FILA_CLIENT_ALLOW_INSECURE_TOKEN, which must be true, 1, false, 0 or empty.
  static absl::StatusOr<std::shared_ptr<const Security>> Open(const SecurityFiles& files);
  // Opens the files that FILA_CLIENT_TLS_CA, FILA_CLIENT_TLS_CERT, FILA_CLIENT_TLS_KEY and FILA_CLIENT_TOKEN_FILE name.
  // Returns null if none is set.
  static absl::StatusOr<std::shared_ptr<const Security>> FromEnvironment();

  // For a gRPC channel of your own. Its new connections follow a change of the files within two seconds, if the files
  // are usable. The server's certificate must be valid for the host in its address. Each set of paths takes two
  // file descriptors until the process ends. If the token must stay on loopback, the channel connects only there.
  std::shared_ptr<grpc::ChannelCredentials> credentials() const;
  bool tls() const { return !files_.tls_ca.empty(); }
  // Returns INVALID_ARGUMENT if the token must not go to `address` (host:port). Without TLS, it stays on loopback,
  // unless FILA_CLIENT_ALLOW_INSECURE_TOKEN was true when this was opened.
  absl::Status CheckServer(std::string_view address) const;
  // Adds the token to a call, if there is one. Reads the file again at most once a second. While the file can't be
  // read, uses the last token.
  void AddToken(grpc::ClientContext* context) const;

  // Reads all files again, at once.
  Reading Reread() const;
  // Grows whenever the token changes.
  uint64_t token_version() const { return token_version_; }

 private:
  explicit Security(SecurityFiles files) : files_(std::move(files)) {}

  // Each keeps the old contents if it fails. Call them with mutex_.
  absl::Status ReadToken() const;
  absl::Status ReadAuthorities() const;
  absl::Status ReadKeyPair() const;

  const SecurityFiles files_;
  bool loopback_only_ = false;  // never changes after Open
  mutable std::atomic<uint64_t> token_version_{0};
  mutable std::mutex mutex_;    // guards the rest
  mutable std::string bearer_;  // "Bearer TOKEN", or empty
  mutable std::chrono::steady_clock::time_point looked_;
  mutable TlsContents tls_;
  mutable std::optional<std::chrono::steady_clock::time_point> unusable_since_;  // the certificate and key
  mutable std::shared_ptr<grpc::ChannelCredentials> credentials_;  // made on demand, because it starts a thread
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_SECURITY_H_
