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

// Keeps the copies of one set of files up to date. A channel can outlive its Security and its credentials, so this and
// its thread stay until the process ends. Thread-safe.
class Mirror {
 public:
  static Mirror& Of(const SecurityFiles& files, std::shared_ptr<const Security> reader) {
    static auto* const mutex = new std::mutex;
    static auto* const mirrors = new std::map<std::array<std::string, 3>, Mirror>;
    const std::lock_guard lock(*mutex);
    return mirrors->try_emplace({files.tls_ca, files.tls_cert, files.tls_key}, std::move(reader)).first->second;
  }

  explicit Mirror(std::shared_ptr<const Security> reader) : reader_(std::move(reader)) {
    std::thread([this] {
      for (;;) {
        std::this_thread::sleep_for(std::chrono::seconds(kReloadSeconds));
        Update().IgnoreError();
      }
    }).detach();
  }

  // Returns the paths of the copies.
  absl::StatusOr<SecurityFiles> Update() {
    const std::lock_guard lock(mutex_);
    TlsContents tls = reader_->Reread().tls;
    if (tls != copied_) {
      if (absl::Status status = copies_.Replace(tls.authorities, tls.certificate, tls.key); !status.ok()) return status;
      copied_ = std::move(tls);
    }
    const std::string identity = copies_.identity_path();
    return SecurityFiles{.tls_ca = copies_.authorities_path(), .tls_cert = identity, .tls_key = identity};
  }

 private:
  const std::shared_ptr<const Security> reader_;
  std::mutex mutex_;  // guards the rest
  TlsCopies copies_;
  TlsContents copied_;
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
  if (!tls()) return grpc::InsecureChannelCredentials();
  std::call_once(credentials_made_, [this] {
    // A system without /proc can't make copies.
    credentials_ = Watching(Mirror::Of(files_, shared_from_this()).Update().value_or(files_));
  });
  return credentials_;
}

}  // namespace fila::client
