// The values of a node's settings. setting_table.h has their names, ranges and help.
#ifndef FILA_SERVER_SETTINGS_NODE_CONFIG_H_
#define FILA_SERVER_SETTINGS_NODE_CONFIG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "common/net/ip_address.h"

namespace fila {

// Default ports are these plus the node's id.
inline constexpr uint32_t kPortBase = 50050;
inline constexpr uint32_t kJsonPortBase = 7999;
inline constexpr uint32_t kHttpPortBase = 8079;
inline constexpr uint32_t kMaxAttemptsMax = 1000;
// A log entry contains at least one request, and must fit into a message between nodes (16 MiB) with room to spare.
inline constexpr uint64_t kRequestBytesMax = uint64_t{8} << 20;
inline constexpr uint32_t kConnectionsMax = 1'000'000;
// Room in a request for names, headers and ids, in addition to one payload.
inline constexpr uint64_t kRequestOverheadBytes = uint64_t{64} << 10;

// Another node of the cluster, as --peers names it.
struct PeerConfig {
  NodeId id = kNoNode;
  std::string address;  // host:port for peers

  friend bool operator==(const PeerConfig&, const PeerConfig&) = default;
};

// Starts with the defaults. Those that depend on other settings are empty or 0 until CompleteNodeConfig.
struct NodeConfig {
  NodeId id{1};
  std::string host = "127.0.0.1";
  uint16_t port = 0;                  // 50050 + id, or as in peers
  std::optional<uint16_t> json_port;  // 7999 + id; 0: no gateway
  std::optional<uint16_t> http_port;  // 8079 + id; 0: no HTTP
  std::vector<IpRange> json_reply_hosts;
  std::vector<std::string> http_allowed_hosts;  // in lower case, without a port or a final dot

  std::string http_advertise;     // host:port; empty: the host of `advertise`, and http_port
  std::string advertise;          // host:port
  std::vector<PeerConfig> peers;  // sorted by id once complete
  std::string data_dir;           // data/<id>
  std::string restore;            // path of a snapshot; empty: none

  absl::Duration heartbeat_interval = absl::Milliseconds(100);
  absl::Duration heartbeat_timeout = absl::Milliseconds(400);
  absl::Duration election_timeout = absl::Milliseconds(200);
  absl::Duration prepare_timeout = absl::Milliseconds(500);
  absl::Duration time_sync_interval = absl::Seconds(5);
  std::string mutex_mode = "cached";  // or "classic"
  bool preempt = true;
  absl::Duration handover_interval = absl::Seconds(60);

  absl::Duration lease_default = absl::Seconds(30);
  absl::Duration dedup_window = absl::Minutes(10);
  uint32_t max_attempts = 20;
  absl::Duration request_timeout = absl::Seconds(30);
  absl::Duration stop_delay = absl::ZeroDuration();
  uint64_t min_free_disk = uint64_t{512} << 20;
  uint64_t max_payload_bytes = uint64_t{1} << 20;
  uint64_t max_request_bytes = uint64_t{4} << 20;
  uint64_t journal_retain = uint64_t{1} << 30;
  bool readmit_wiped = false;
  uint32_t standby = 0;  // a node's id; 0: none
  uint32_t connections_max = 8'192;
  uint32_t connections_per_address_max = 1'024;
  uint32_t streams_per_address_max = 8'192;
  bool allow_insecure_bind = false;

  // Paths of files; empty: none.
  std::string tls_cert;
  std::string tls_key;
  std::string tls_ca;
  std::string tls_client_auth = "none";  // or "require"
  std::string peer_tls_cert;
  std::string peer_tls_key;
  std::string peer_tls_ca;
  std::string auth_file;

  // All configured nodes including this one, sorted.
  std::vector<NodeId> Members() const;
};

// Fills in the defaults that depend on other settings, and checks that the settings fit together. Call this once, after
// setting all values. INVALID_ARGUMENT, with one sentence that names the flags and says what to do.
absl::Status CompleteNodeConfig(NodeConfig* config);

// For a complete config: why it rules out a peer that an operator introduces on `host`; empty if it does not. With an
// empty `host`, why it rules out any peer.
std::string WhyNoPeer(const NodeConfig& config, const std::string& host = "");

}  // namespace fila

#endif  // FILA_SERVER_SETTINGS_NODE_CONFIG_H_
