#include "server/security/security.h"

#include <utility>

namespace fila::security {

absl::StatusOr<std::unique_ptr<Security>> Security::Open(const SecurityOptions& options) {
  std::unique_ptr<Security> security(new Security(options));
  absl::StatusOr<std::unique_ptr<TlsLoader>> tls =
      TlsLoader::Open({.self = options.self, .clients = options.tls, .peers = options.peer_tls});
  if (!tls.ok()) return tls.status();
  security->tls_ = *std::move(tls);
  const Trust* clients = options.tls.authorities.empty() ? nullptr : security->client_tls();
  if (clients != nullptr || !options.auth_file.empty()) {
    absl::StatusOr<std::unique_ptr<Access>> access = Access::Open({.auth_file = options.auth_file, .clients = clients});
    if (!access.ok()) return access.status();
    security->access_ = *std::move(access);
  }
  if (const TlsInUse* peers = security->tls_->peers()) security->peers_ = std::make_unique<PeerSecurity>(peers);
  security->NoteFiles();
  return security;
}

void Security::NoteFiles() {
  for (const LoadedFile& file : tls_->files()) {
    expiry_.Check(file, absl::Now());
    reloads_.Note(file.setting, file.problem.message());
  }
  if (options_.auth_file.empty()) return;
  // The reason can quote the file, and every caller can read the status.
  const std::string problem = "--auth_file " + options_.auth_file + ": see `auth_file_unchanged` in the node's log";
  reloads_.Note("auth_file", access_->reload_failed() ? problem : "");
}

Security::~Security() { Stop(); }

std::shared_ptr<grpc::ServerCredentials> Security::client_credentials() const {
  if (options_.tls.certificate.empty()) return nullptr;
  return ServerCredentialsFor(client_tls());
}

void Security::Watch(std::function<void()> recheck) {
  if (access_ == nullptr && peers_ == nullptr && options_.tls.certificate.empty()) return;
  watcher_ = std::thread([this, recheck = std::move(recheck)] { Run(recheck); });
}

void Security::Run(const std::function<void()>& recheck) {
  std::unique_lock lock(mutex_);
  while (!changed_.wait_for(lock, absl::ToChronoMilliseconds(kRecheckInterval), [this] { return stopping_; })) {
    lock.unlock();
    tls_->Reload();
    if (access_ != nullptr) access_->Reload();
    NoteFiles();
    recheck();
    lock.lock();
  }
}

void Security::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (watcher_.joinable()) watcher_.join();
}

}  // namespace fila::security
