#include "client/cpp/cluster/settings.h"

#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/text/host_port.h"

namespace fila::client {
namespace {

constexpr char kLocalNodes[] = "127.0.0.1:50051,127.0.0.1:50052,127.0.0.1:50053";  // those of run-local.sh

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

absl::Status ReadEnvironment(Options* options) {
  const std::string list = Variable("FILA_SERVERS");
  absl::StatusOr<std::vector<std::string>> servers = ParseServers(list.empty() ? kLocalNodes : list);
  if (!servers.ok()) return absl::InvalidArgumentError(absl::StrCat("FILA_SERVERS: ", servers.status().message()));
  options->servers = *std::move(servers);
  if (options->security != nullptr) return absl::OkStatus();
  absl::StatusOr<std::shared_ptr<const Security>> security = Security::FromEnvironment();
  options->security = security.value_or(nullptr);
  return security.status();
}

// An entry can be a list, as in FILA_SERVERS.
absl::Status ReadServers(Options* options) {
  absl::StatusOr<std::vector<std::string>> servers = ParseServers(absl::StrJoin(options->servers, ","));
  if (!servers.ok()) return absl::InvalidArgumentError(absl::StrCat("servers: ", servers.status().message()));
  options->servers = *std::move(servers);
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckAddress(std::string_view address) {
  const absl::string_view text(address.data(), address.size());
  absl::Status status = ParseHostPort(text).status();
  // Unlike ParseServers, a client takes each address as it is.
  if (status.ok() && text.find_first_of(" \t,") == absl::string_view::npos) return status;
  return absl::InvalidArgumentError(absl::StrCat("\"", text, "\" is not a server address, such as 127.0.0.1:50051"));
}

SecurityFiles WithEnvironment(SecurityFiles files) {
  for (const auto& [file, name] : {std::pair{&files.tls_ca, "FILA_CLIENT_TLS_CA"},
                                   {&files.tls_cert, "FILA_CLIENT_TLS_CERT"},
                                   {&files.tls_key, "FILA_CLIENT_TLS_KEY"},
                                   {&files.token_file, "FILA_CLIENT_TOKEN_FILE"}}) {
    if (file->empty()) *file = Variable(name);
  }
  return files;
}

absl::StatusOr<std::shared_ptr<const Security>> Security::FromEnvironment() {
  const SecurityFiles files = WithEnvironment({});
  if (files.tls_cert.empty() != files.tls_key.empty()) {
    return absl::InvalidArgumentError("FILA_CLIENT_TLS_CERT and FILA_CLIENT_TLS_KEY must be set together");
  }
  if (files.tls_ca.empty() && !files.tls_cert.empty()) {
    return absl::InvalidArgumentError(
        "FILA_CLIENT_TLS_CERT needs FILA_CLIENT_TLS_CA, which says which servers to trust");
  }
  if (files.tls_ca.empty() && files.token_file.empty()) return nullptr;
  return Open(files);
}

absl::Status CheckTokenFor(const std::vector<std::string>& servers, const std::shared_ptr<const Security>& security) {
  absl::Status status;
  if (security == nullptr) return status;
  for (const std::string& server : servers) status.Update(security->CheckServer(server));
  return status;
}

absl::Status CompleteOptions(Options* options) {
  if (options->timeout <= absl::ZeroDuration()) return absl::InvalidArgumentError("timeout: must be more than 0");
  // The variables describe one cluster. A program that names its own may mean another, which must not get the token.
  const absl::Status read = options->servers.empty() ? ReadEnvironment(options) : ReadServers(options);
  return read.ok() ? CheckTokenFor(options->servers, options->security) : read;
}

}  // namespace fila::client
