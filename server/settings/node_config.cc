#include "server/settings/node_config.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/cluster/peer_list.h"
#include "common/text/host_port.h"
#include "common/text/values.h"

namespace fila {
namespace {

// Sets a port to its default, which depends on the id.
absl::Status DefaultPort(absl::string_view flag, uint32_t base, NodeId id, uint16_t* port) {
  const uint32_t number = base + ToInt(id);
  if (number > kPortMax) {
    return absl::InvalidArgumentError(absl::StrCat("--", flag, ": its default, ", base, " + id, is above ", kPortMax,
                                                   " with --id ", ToInt(id), ": give a number from 1 to ", kPortMax));
  }
  *port = static_cast<uint16_t>(number);
  return absl::OkStatus();
}

absl::Status CheckPortsDiffer(const NodeConfig& config) {
  const auto taken = [](absl::string_view flag, uint16_t port, absl::string_view what) {
    return absl::InvalidArgumentError(
        absl::StrCat("--", flag, " ", port, " is already this node's port for ", what, ": choose another, or 0"));
  };
  if (config.json_port == config.port) return taken("json_port", config.port, "gRPC");
  if (config.http_port == config.port) return taken("http_port", config.port, "gRPC");
  if (config.http_port != 0 && config.http_port == config.json_port) {
    return taken("http_port", *config.http_port, "JSON lines");
  }
  return absl::OkStatus();
}

absl::Status Missing(absl::string_view given, absl::string_view missing, absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("--", given, " needs --", missing, ": ", why));
}

// Some of these files are only useful together.
absl::Status CheckTlsFiles(const NodeConfig& config) {
  if (config.tls_cert.empty() != config.tls_key.empty()) {
    const bool key = config.tls_cert.empty();
    return Missing(key ? "tls_key" : "tls_cert", key ? "tls_cert" : "tls_key", "a certificate needs its key");
  }
  const bool require = config.tls_client_auth == "require";
  if (require && config.tls_cert.empty()) {
    return Missing("tls_client_auth require", "tls_cert", "client certificates need TLS");
  }
  if (require && config.tls_ca.empty()) {
    return Missing("tls_client_auth require", "tls_ca", "it names the authorities to trust");
  }
  if (!require && !config.tls_ca.empty()) {
    return Missing("tls_ca", "tls_client_auth require", "otherwise clients show no certificates");
  }
  const std::pair<absl::string_view, bool> peer_files[] = {{"peer_tls_cert", !config.peer_tls_cert.empty()},
                                                           {"peer_tls_key", !config.peer_tls_key.empty()},
                                                           {"peer_tls_ca", !config.peer_tls_ca.empty()}};
  for (const auto& [given, there] : peer_files) {
    for (const auto& [other, other_there] : peer_files) {
      if (there && !other_there) return Missing(given, other, "the three --peer_tls settings must be used together");
    }
  }
  return absl::OkStatus();
}

// A node trusts the calls that another node forwards. If clients must prove who they are, nodes must too, or a stranger
// could pose as a node.
absl::Status CheckPeersKnown(const NodeConfig& config) {
  if (config.peers.empty() || !config.peer_tls_cert.empty()) return absl::OkStatus();
  if (!config.tls_cert.empty()) return Missing("tls_cert", "peer_tls_cert", "nodes must use TLS with each other too");
  if (!config.auth_file.empty()) {
    return Missing("auth_file", "peer_tls_cert", "otherwise anyone could pose as a node and bypass the file");
  }
  return absl::OkStatus();
}

// Beyond loopback, a node must know who calls. TLS alone identifies only the node, and tokens alone can be overheard.
absl::Status CheckBind(const NodeConfig& config) {
  const bool has_tls = !config.tls_cert.empty();
  const bool knows_callers = !config.auth_file.empty() || config.tls_client_auth == "require";
  if (IsLoopbackHost(config.host) || config.allow_insecure_bind || (has_tls && knows_callers)) return absl::OkStatus();
  const char* const lack =
      has_tls         ? "TLS alone lets anyone use this node: set --auth_file for tokens, or --tls_client_auth require"
      : knows_callers ? "without TLS, they can read the callers' tokens: set --tls_cert and --tls_key"
                      : "anyone who does can use this node: set --tls_cert, --tls_key and --auth_file";
  return absl::InvalidArgumentError(absl::StrCat(
      "--host ", config.host, " lets other machines connect, and ", lack,
      ". `make-certificates.sh cluster DIR HOST...` makes all that a cluster needs; see docs/operate/production.md. ",
      "Or set --host 127.0.0.1, or in a private network --allow_insecure_bind true"));
}

// JSON clients can't use TLS.
absl::Status CompleteJsonPort(NodeConfig* config) {
  const bool plain_text_is_fine = IsLoopbackHost(config->host) || config->allow_insecure_bind;
  if (!config->json_port.has_value() && !plain_text_is_fine) config->json_port = 0;
  if (!config->json_port.has_value()) {
    return DefaultPort("json_port", kJsonPortBase, config->id, &config->json_port.emplace());
  }
  if (*config->json_port == 0 || plain_text_is_fine) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "--json_port ", *config->json_port, ": JSON clients use no TLS, and --host ", config->host,
      " lets other machines connect: set --json_port 0, or in a private network --allow_insecure_bind true"));
}

// All nodes can have the same --peers. A node's own entry is the address at which others reach it, and the default for
// --advertise and --port.
void TakeOwnEntry(NodeConfig* config) {
  const auto own = std::find_if(config->peers.begin(), config->peers.end(),
                                [&](const PeerConfig& peer) { return peer.id == config->id; });
  if (own == config->peers.end()) return;
  if (config->advertise.empty()) config->advertise = own->address;
  if (config->port == 0) config->port = ParseHostPort(own->address)->port;
  config->peers.erase(own);
}

absl::Status CompleteAddress(NodeConfig* config) {
  absl::Status status;
  if (config->port == 0) status = DefaultPort("port", kPortBase, config->id, &config->port);
  if (status.ok()) status = CompleteJsonPort(config);
  if (status.ok() && !config->http_port.has_value()) {
    status = DefaultPort("http_port", kHttpPortBase, config->id, &config->http_port.emplace());
  }
  if (status.ok()) status = CheckPortsDiffer(*config);
  if (!status.ok()) return status;
  const std::optional<IpAddress> host = IpAddress::Parse(config->host);
  if (config->advertise.empty() && !config->peers.empty() && host.has_value() && !host->is_one_host()) {
    return absl::InvalidArgumentError(absl::StrCat("--host ", config->host,
                                                   ": other nodes and clients can't connect to this address: name "
                                                   "this node in --peers, or set --advertise"));
  }
  if (config->advertise.empty()) config->advertise = JoinHostPort(config->host, config->port);
  if (config->data_dir.empty()) config->data_dir = absl::StrCat("data/", ToInt(config->id));
  return absl::OkStatus();
}

absl::Status CheckPeers(const NodeConfig& config) {
  std::set<NodeId> ids = {config.id};
  for (const PeerConfig& peer : config.peers) {
    if (!ids.insert(peer.id).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("--peers names id ", ToInt(peer.id), " twice: give each node once"));
    }
  }
  const std::string own = JoinHostPort(config.host, config.port);
  std::set<std::string> addresses;
  for (const PeerConfig& peer : config.peers) {
    if (peer.address == own) {
      return absl::InvalidArgumentError(absl::StrCat("--peers names ", own, " with id ", ToInt(peer.id),
                                                     ", but it is this node's own address, and ", "--id is ",
                                                     ToInt(config.id)));
    }
    if (!addresses.insert(peer.address).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("--peers names the address ", peer.address, " twice: each node needs its own"));
    }
  }
  const size_t members = config.peers.size() + 1;
  if (members > kMembersMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("--peers and this node make a cluster of ", members, " nodes: the limit is ", kMembersMax));
  }
  return absl::OkStatus();
}

absl::Status CheckLimits(const NodeConfig& config) {
  if (config.heartbeat_timeout <= config.heartbeat_interval) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--heartbeat_timeout ", absl::FormatDuration(config.heartbeat_timeout),
        ": must be longer than --heartbeat_interval, which is ", absl::FormatDuration(config.heartbeat_interval)));
  }
  if (config.max_request_bytes < config.max_payload_bytes + kRequestOverheadBytes) {
    return absl::InvalidArgumentError(absl::StrCat("--max_request_bytes ", FormatSize(config.max_request_bytes),
                                                   ": must be at least --max_payload_bytes + ",
                                                   FormatSize(kRequestOverheadBytes), ", which is ",
                                                   FormatSize(config.max_payload_bytes + kRequestOverheadBytes)));
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<NodeId> NodeConfig::Members() const {
  std::vector<NodeId> members = {id};
  for (const PeerConfig& peer : peers) members.push_back(peer.id);
  std::sort(members.begin(), members.end());
  return members;
}

absl::Status CompleteNodeConfig(NodeConfig* config) {
  TakeOwnEntry(config);
  absl::Status status = CheckTlsFiles(*config);
  if (status.ok()) status = CheckBind(*config);
  if (status.ok()) status = CompleteAddress(config);
  if (status.ok()) status = CheckPeers(*config);
  if (status.ok()) status = CheckPeersKnown(*config);
  if (status.ok()) status = CheckLimits(*config);
  if (!status.ok()) return status;
  std::sort(config->peers.begin(), config->peers.end(),
            [](const PeerConfig& a, const PeerConfig& b) { return a.id < b.id; });
  return absl::OkStatus();
}

std::string WhyNoPeer(const NodeConfig& config, const std::string& host) {
  NodeConfig with_peer = config;
  with_peer.peers.emplace_back();
  const std::string node = absl::StrCat("node ", ToInt(config.id));
  if (const absl::Status known = CheckPeersKnown(with_peer); !known.ok()) {
    return absl::StrCat("on ", node, ", ", known.message());
  }
  const absl::StatusOr<HostPort> advertised = ParseHostPort(config.advertise);
  const std::optional<IpAddress> own = advertised.ok() ? IpAddress::Parse(advertised->host) : std::nullopt;
  if (config.peers.empty() && own.has_value() && !own->is_one_host()) {
    return absl::StrCat("nobody can connect to ", node, " at ", config.advertise,
                        ". Set its --advertise, and restart it");
  }
  const std::optional<IpAddress> other = IpAddress::Parse(host);
  if (!IsLoopbackHost(config.host) || !other.has_value() || other->is_loopback()) return "";
  return absl::StrCat(node, " only listens on ", config.host, ". Set its --host, and restart it");
}

}  // namespace fila
