// Security::credentials, for a channel that the user opens. A Client needs none of this: it replaces its channels.
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "common/tls/tls_copies.h"
#include "fila/security.h"

// New versions of gRPC deprecate the only way to watch certificate files that version 1.51 has.
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

namespace fila::client {
namespace {

constexpr unsigned kReloadSeconds = 1;

// Keeps the copies of all files up to date, on one thread. A channel can outlive its Security and its credentials, so
// the copies of each set of paths stay until the process ends. Thread-safe.
class Mirrors {
 public:
  static Mirrors& OfProcess() {
    static auto* const mirrors = new Mirrors;
    return *mirrors;
  }

  // Returns the paths of the copies. Keeps `reader` if `files` are new.
  absl::StatusOr<SecurityFiles> Add(const SecurityFiles& files, std::unique_ptr<const Security> reader) {
    const std::lock_guard lock(mutex_);
    Mirror& mirror = mirrors_[{files.tls_ca, files.tls_cert, files.tls_key}];
    if (mirror.reader == nullptr) mirror.reader = std::move(reader);
    if (absl::Status status = Update(mirror); !status.ok()) return status;
    const std::string identity = mirror.copies.identity_path();
    return SecurityFiles{.tls_ca = mirror.copies.authorities_path(), .tls_cert = identity, .tls_key = identity};
  }

 private:
  struct Mirror {
    std::unique_ptr<const Security> reader;
    TlsCopies copies;
    TlsContents copied;
  };

  Mirrors() {
    std::thread([this] {
      for (;;) {
        std::this_thread::sleep_for(std::chrono::seconds(kReloadSeconds));
        const std::lock_guard lock(mutex_);
        for (auto& [paths, mirror] : mirrors_) Update(mirror).IgnoreError();
      }
    }).detach();
  }

  static absl::Status Update(Mirror& mirror) {
    TlsContents tls = mirror.reader->Reread().tls;
    if (tls == mirror.copied) return absl::OkStatus();
    absl::Status status = mirror.copies.Replace(tls.authorities, tls.certificate, tls.key);
    if (status.ok()) mirror.copied = std::move(tls);
    return status;
  }

  std::mutex mutex_;
  std::map<std::array<std::string, 3>, Mirror> mirrors_;  // by the three paths; guarded by mutex_
};

std::shared_ptr<grpc::ChannelCredentials> Watching(const SecurityFiles& files) {
  grpc::experimental::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
      files.tls_key, files.tls_cert, files.tls_ca, kReloadSeconds));
  options.watch_root_certs();
  if (!files.tls_cert.empty()) options.watch_identity_key_cert_pairs();
  return grpc::experimental::TlsCredentials(options);
}

}  // namespace

std::shared_ptr<grpc::ChannelCredentials> Security::credentials() const {
  // gRPC then closes any other connection before it has sent a byte.
  if (loopback_only_) return grpc::experimental::LocalCredentials(LOCAL_TCP);
  if (!tls()) return grpc::InsecureChannelCredentials();
  const std::lock_guard lock(mutex_);
  if (credentials_ != nullptr) return credentials_;
  const SecurityFiles files{.tls_ca = files_.tls_ca, .tls_cert = files_.tls_cert, .tls_key = files_.tls_key};
  std::unique_ptr<Security> reader(new Security(files));
  reader->tls_ = tls_;  // the files may be unusable right now
  // A system without /proc can't make copies.
  credentials_ = Watching(Mirrors::OfProcess().Add(files, std::move(reader)).value_or(files));
  return credentials_;
}

}  // namespace fila::client
