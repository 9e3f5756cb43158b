// Reads from gRPC's channelz how many streams each connection has opened and never answered. This includes streams that
// were reset before our handlers saw them. gRPC counts anyway, but a read takes some microseconds, so read rarely.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_STREAM_METER_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_STREAM_METER_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/net/ip_address.h"

namespace fila::connections {

// The other end of a connection.
struct Endpoint {
  IpAddress address;
  uint16_t port = 0;

  // Parses gRPC's name of a connection, "chttp2 ipv4:192.0.2.1:5" or "chttp2 ipv6:%5B2001:db8::1%5D:5".
  static std::optional<Endpoint> Parse(std::string_view name);

  template <typename Hash>
  friend Hash AbslHashValue(Hash state, const Endpoint& endpoint) {
    return Hash::combine(std::move(state), endpoint.address, endpoint.port);
  }
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

struct StreamCounts {
  uint64_t started = 0;
  uint64_t answered = 0;   // completely
  uint64_t abandoned = 0;  // ended without a complete answer
};

// One thread at a time.
class StreamMeter {
 public:
  // `servers` are channelz's numbers of servers in this process.
  explicit StreamMeter(std::vector<int64_t> servers) : servers_(std::move(servers)) {}

  // The numbers of all current servers.
  static std::vector<int64_t> Servers();

  // Calls on all connections that are open or have failed. Cheap.
  uint64_t Unanswered() const;
  // Channelz's numbers of the open connections.
  absl::flat_hash_map<Endpoint, int64_t> Sockets() const;
  // Empty if the connection is gone.
  static std::optional<StreamCounts> Of(int64_t socket);

 private:
  const std::vector<int64_t> servers_;
};

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_STREAM_METER_H_
