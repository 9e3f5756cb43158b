#include "server/settings/setting_table.h"

#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/cluster/peer_list.h"
#include "common/text/host_port.h"
#include "common/text/number.h"
#include "common/text/path_setting.h"
#include "common/text/values.h"
#include "server/settings/setting_kinds.h"

namespace fila {
namespace {

bool ParseNodeId(absl::string_view text, NodeId* id) {
  const std::optional<uint64_t> number = ParseNumber(text, kNodeIdMax);
  if (number.value_or(0) == 0) return false;
  *id = NodeId{static_cast<uint32_t>(*number)};
  return true;
}

absl::Status SetId(absl::string_view text, NodeConfig* config) {
  if (ParseNodeId(text, &config->id)) return absl::OkStatus();
  return BadValue("id", text, absl::StrCat("give a number from 1 to ", kNodeIdMax));
}

absl::Status SetHost(absl::string_view text, NodeConfig* config) {
  const std::string host(absl::StripSuffix(absl::StripPrefix(absl::StripAsciiWhitespace(text), "["), "]"));
  if (!ParseHostPort(absl::StrCat("[", host, "]:1")).ok()) {
    return BadValue("host", text, "give an address or name of this machine to listen at");
  }
  config->host = host;
  return absl::OkStatus();
}

absl::Status SetPort(absl::string_view text, NodeConfig* config) {
  const std::optional<uint64_t> port = ParseNumber(text, kPortMax);
  if (port.value_or(0) == 0) return BadValue("port", text, absl::StrCat("give a number from 1 to ", kPortMax));
  config->port = static_cast<uint16_t>(*port);
  return absl::OkStatus();
}

absl::Status SetJsonReplyHosts(absl::string_view text, NodeConfig* config) {
  absl::StatusOr<std::vector<IpRange>> ranges = ParseIpRanges(text);
  if (!ranges.ok()) return BadValue("json_reply_hosts", text, ranges.status().message());
  config->json_reply_hosts = *std::move(ranges);
  return absl::OkStatus();
}

std::string JsonReplyHostsText(const NodeConfig& config) {
  return absl::StrJoin(config.json_reply_hosts, ",",
                       [](std::string* text, const IpRange& range) { text->append(range.ToString()); });
}

absl::Status SetHttpAllowedHosts(absl::string_view text, NodeConfig* config) {
  config->http_allowed_hosts.clear();
  for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(part));
    while (name.ends_with('.')) name.pop_back();
    if (name.empty() || name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") != std::string::npos) {
      return BadValue("http_allowed_hosts", text,
                      "give host names without a scheme, port or wildcard, such as fila.example.com");
    }
    config->http_allowed_hosts.push_back(std::move(name));
  }
  return absl::OkStatus();
}

absl::Status SetAddress(const char* name, absl::string_view text, std::string* to) {
  const absl::StatusOr<HostPort> address = ParseHostPort(text);
  if (!address.ok()) return BadValue(name, text, address.status().message());
  *to = JoinHostPort(address->host, address->port);
  return absl::OkStatus();
}

absl::Status SetAdvertise(absl::string_view text, NodeConfig* config) {
  return SetAddress("advertise", text, &config->advertise);
}

absl::Status SetHttpAdvertise(absl::string_view text, NodeConfig* config) {
  config->http_advertise.clear();
  return text.empty() ? absl::OkStatus() : SetAddress("http_advertise", text, &config->http_advertise);
}

// Parses "host:port:id,host:port:id", which can be empty.
absl::StatusOr<std::vector<PeerConfig>> ParsePeers(absl::string_view text) {
  std::vector<PeerConfig> peers;
  for (const absl::string_view part : SplitAddresses(text)) {
    const PeerParts given = SplitPeer(part);
    PeerConfig peer;
    if (!given.address || !ParseNodeId(given.id, &peer.id)) {
      return absl::InvalidArgumentError(absl::StrCat("\"", part, "\" is not host:port:id with an id from 1 to ",
                                                     kNodeIdMax, ", such as 127.0.0.1:50051:1"));
    }
    const absl::StatusOr<HostPort> address = ParseHostPort(*given.address);
    if (!address.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "\"", part, "\" is not host:port:id, such as 127.0.0.1:50051:1, with a port from 1 to ", kPortMax));
    }
    peer.address = JoinHostPort(address->host, address->port);
    peers.push_back(std::move(peer));
  }
  return peers;
}

absl::Status SetPeers(absl::string_view text, NodeConfig* config) {
  absl::StatusOr<std::vector<PeerConfig>> peers = ParsePeers(text);
  if (!peers.ok()) return BadValue("peers", text, peers.status().message());
  config->peers = *std::move(peers);
  return absl::OkStatus();
}

std::string PeersText(const NodeConfig& config) {
  return absl::StrJoin(config.peers, ",", [](std::string* text, const PeerConfig& peer) {
    absl::StrAppend(text, peer.address, ":", ToInt(peer.id));
  });
}

absl::Status SetDataDir(absl::string_view text, NodeConfig* config) {
  if (text.empty()) return BadValue("data_dir", text, "give a directory");
  const std::string problem = DirectoryPathProblem(std::string(text));
  if (!problem.empty()) return BadValue("data_dir", text, "this " + problem);
  config->data_dir = std::string(text);
  return absl::OkStatus();
}

std::vector<NodeSetting> AddressSettings() {
  using Form = NodeSetting::Form;
  return {
      {.name = "id",
       .value_name = "ID",
       .help = absl::StrCat("this node's id, from 1 to ", kNodeIdMax, "; the highest id leads (default 1)"),
       .form = Form::kNumber,
       .set = SetId,
       .get = [](const NodeConfig& config) { return absl::StrCat(ToInt(config.id)); }},
      {.name = "host",
       .value_name = "HOST",
       .help = "address to listen on (default 127.0.0.1)",
       .set = SetHost,
       .get = [](const NodeConfig& config) { return config.host; }},
      {.name = "port",
       .value_name = "PORT",
       .help = "port for clients and other nodes, 1 to 65535 (default 50050 + id, or as in peers)",
       .form = Form::kNumber,
       .set = SetPort,
       .get = [](const NodeConfig& config) { return absl::StrCat(config.port); }},
      PortSetting("json_port",
                  "legacy JSON clients, without TLS; off by default if TLS is on and --host is not loopback",
                  "no JSON gateway", kJsonPortBase, &NodeConfig::json_port),
      PortSetting("http_port", "the web page, the HTTP API, and /metrics, /healthz, /readyz", "no HTTP", kHttpPortBase,
                  &NodeConfig::http_port),
      {.name = "http_allowed_hosts",
       .value_name = "NAME,..",
       .help = "other host names under which the HTTP port takes requests without a token, such as "
               "fila.example.com (default none)",
       .form = Form::kList,
       .set = SetHttpAllowedHosts,
       .get = [](const NodeConfig& config) { return absl::StrJoin(config.http_allowed_hosts, ","); }},
      {.name = "json_reply_hosts",
       .value_name = "RANGE,..",
       .help = "where JSON clients may direct replies besides their own address: addresses and ranges, such as "
               "10.0.0.0/8,192.0.2.7 (default none)",
       .form = Form::kList,
       .set = SetJsonReplyHosts,
       .get = JsonReplyHostsText},
      {.name = "advertise",
       .value_name = "HOST:PORT",
       .help = "address at which clients reach this node (default host:port, or as in peers)",
       .set = SetAdvertise,
       .get = [](const NodeConfig& config) { return config.advertise; }},
      {.name = "http_advertise",
       .value_name = "HOST:PORT",
       .help = "address at which clients reach this node's HTTP port (default the host of advertise, and http_port)",
       .set = SetHttpAdvertise,
       .get = [](const NodeConfig& config) { return config.http_advertise; }},
      {.name = "peers",
       .value_name = "HOST:PORT:ID,..",
       .help =
           "the nodes of the cluster, comma-separated; this one can be left out. Without peers, it is a cluster of its "
           "own (default none)",
       .form = Form::kList,
       .set = SetPeers,
       .get = PeersText},
      {.name = "data_dir",
       .value_name = "DIR",
       .help = "directory for this node's data (default data/ID)",
       .set = SetDataDir,
       .get = [](const NodeConfig& config) { return config.data_dir; }},
      PathSetting(
          "restore",
          "snapshot to start a new cluster from, made by `fila cluster snapshot`; give it to all nodes. Ignored "
          "once the cluster has it",
          &NodeConfig::restore),
  };
}

std::vector<NodeSetting> ClusterSettings() {
  const absl::Duration ms = absl::Milliseconds(1);
  const absl::Duration minute = absl::Minutes(1);
  return {
      DurationSetting("heartbeat_interval", "time between heartbeats", &NodeConfig::heartbeat_interval,
                      {ms, absl::Seconds(10)}),
      DurationSetting("heartbeat_timeout",
                      "silence after which a node is considered down; must exceed heartbeat_interval plus the round "
                      "trip to the farthest node; five times as long on a congested link",
                      &NodeConfig::heartbeat_timeout, {ms, minute}),
      DurationSetting("election_timeout", "how long an election waits for nodes with higher ids",
                      &NodeConfig::election_timeout, {ms, minute}),
      DurationSetting("prepare_timeout", "how long a follower waits for an entry's commit before it asks the leader",
                      &NodeConfig::prepare_timeout, {ms, minute}),
      DurationSetting("time_sync_interval", "how often a follower reads the leader's clock",
                      &NodeConfig::time_sync_interval, {10 * ms, 60 * minute}),
      ChoiceSetting("mutex_mode", "MODE",
                    "who writes batches to the log: cached, only the leader; classic, every node, one after the other "
                    "(Ricart-Agrawala)",
                    &NodeConfig::mutex_mode, {"cached", "classic"}),
      SwitchSetting("preempt",
                    "a node takes over leadership from a lower id once it has caught up; set it alike on all nodes",
                    &NodeConfig::preempt),
      DurationSetting("handover_interval", "minimum time between two such takeovers", &NodeConfig::handover_interval,
                      {0 * ms, absl::Hours(24)}),
  };
}

std::vector<NodeSetting> TaskSettings() {
  return {
      DurationSetting("lease_default", "lease duration for dequeue calls that set none", &NodeConfig::lease_default,
                      {absl::Seconds(1), absl::Hours(12)}),
      DurationSetting("dedup_window",
                      "how long a finished task's id still detects duplicates; applies to new queues, and should "
                      "exceed your clients' deadlines",
                      &NodeConfig::dedup_window, {absl::Seconds(1), absl::Hours(7 * 24)}),
      NumberSetting("max_attempts", "deliveries before a task becomes a dead letter; applies to new queues",
                    &NodeConfig::max_attempts, {1, kMaxAttemptsMax}),
      DurationSetting("request_timeout", "deadline for calls that set none", &NodeConfig::request_timeout,
                      {absl::Milliseconds(100), absl::Minutes(10)}),
      DurationSetting("stop_delay",
                      "keep serving this long after SIGTERM, so that load balancers see /readyz fail first",
                      &NodeConfig::stop_delay, {absl::ZeroDuration(), absl::Minutes(10)}),
      SizeSetting("min_free_disk", "refuse new data when less disk space is free", &NodeConfig::min_free_disk,
                  {0, uint64_t{1} << 50}),
      SizeSetting("max_payload_bytes", "largest payload", &NodeConfig::max_payload_bytes,
                  {1, kRequestBytesMax - kRequestOverheadBytes}),
      SizeSetting("max_request_bytes",
                  absl::StrCat("largest request; at least max_payload_bytes + ", FormatSize(kRequestOverheadBytes)),
                  &NodeConfig::max_request_bytes, {kRequestOverheadBytes, kRequestBytesMax}),
  };
}

std::vector<NodeSetting> RecoverySettings() {
  return {
      SizeSetting(
          "journal_retain",
          "how much of the journal to keep for nodes that fell behind; one that is further behind gets a full copy",
          &NodeConfig::journal_retain, {0, uint64_t{1} << 50}),
      SwitchSetting("readmit_wiped",
                    "the leader admits a node's new disk on its own, without `fila cluster replace-member`",
                    &NodeConfig::readmit_wiped),
      NumberSetting("standby",
                    "id of a node that keeps a copy for a failover and is not meant to vote, or 0; set it alike on all "
                    "nodes",
                    &NodeConfig::standby, {0, kNodeIdMax}),
  };
}

std::vector<NodeSetting> ConnectionSettings() {
  return {
      NumberSetting("connections_max", "maximum client connections; lower if the system allows fewer open files",
                    &NodeConfig::connections_max, {1, kConnectionsMax}),
      NumberSetting("connections_per_address_max", "maximum client connections from one address (IPv6: from one /64)",
                    &NodeConfig::connections_per_address_max, {1, kConnectionsMax}),
      NumberSetting("streams_per_address_max",
                    "maximum calls in progress from one address, waiting dequeues included; above it, the busiest "
                    "connections are closed",
                    &NodeConfig::streams_per_address_max, {1'024, kConnectionsMax}),
  };
}

std::vector<NodeSetting> SecuritySettings() {
  return {
      SwitchSetting(
          "allow_insecure_bind",
          "allow --host to be reachable from other machines without TLS, or without tokens or client "
          "certificates; anyone who connects may be able to use this node, so do this only in a private network",
          &NodeConfig::allow_insecure_bind),
      PathSetting("tls_cert",
                  "PEM certificate for clients, followed by its intermediate certificates; turns on TLS for clients",
                  &NodeConfig::tls_cert),
      PathSetting("tls_key", "PEM key of tls_cert, without a password", &NodeConfig::tls_key),
      PathSetting("tls_ca",
                  "PEM certificates of the authorities that issue client certificates, and their revocation lists; "
                  "needed for tls_client_auth=require",
                  &NodeConfig::tls_ca),
      ChoiceSetting("tls_client_auth", "WHO", "whether clients must present a certificate: none or require",
                    &NodeConfig::tls_client_auth, {"none", "require"}),
      PathSetting("peer_tls_cert",
                  "PEM certificate for other nodes; contains the URI spiffe://fila/node/ID; turns on TLS between nodes",
                  &NodeConfig::peer_tls_cert),
      PathSetting("peer_tls_key", "PEM key of peer_tls_cert, without a password", &NodeConfig::peer_tls_key),
      PathSetting("peer_tls_ca",
                  "PEM certificates of the authorities that issue node certificates, and their revocation lists",
                  &NodeConfig::peer_tls_ca),
      PathSetting("auth_file",
                  "TOML file with callers, their tokens or certificates, and their permissions; without it, anyone who "
                  "connects can do everything",
                  &NodeConfig::auth_file),
  };
}

}  // namespace

const std::vector<NodeSetting>& NodeSettings() {
  static const auto* settings = [] {
    auto* all = new std::vector<NodeSetting>;
    for (const std::vector<NodeSetting>& topic : {AddressSettings(), ClusterSettings(), TaskSettings(),
                                                  RecoverySettings(), ConnectionSettings(), SecuritySettings()}) {
      all->insert(all->end(), topic.begin(), topic.end());
    }
    return all;
  }();
  return *settings;
}

}  // namespace fila
