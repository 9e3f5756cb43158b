// Reads and writes a host with its port, such as "localhost:50051" or "[::1]:50051". Does not resolve names.
#ifndef FILA_COMMON_TEXT_HOST_PORT_H_
#define FILA_COMMON_TEXT_HOST_PORT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace fila {

inline constexpr uint32_t kPortMax = 65535;

struct HostPort {
  std::string host;  // without brackets
  uint16_t port = 0;

  friend bool operator==(const HostPort&, const HostPort&) = default;
};

// Parses "host:port" or "[v6]:port", with a port from 1 to 65535. The error doesn't name the setting; the caller adds
// that.
absl::StatusOr<HostPort> ParseHostPort(absl::string_view text);

// Splits a list at commas, semicolons and white space.
std::vector<absl::string_view> SplitAddresses(absl::string_view text);

// Parses a client's list of nodes into addresses as JoinHostPort writes them. Also accepts ":port" for this machine,
// and gRPC's prefixes "dns:", "ipv4:" and "ipv6:". Python and Go accept the same (tests/support/addresses.txt).
absl::StatusOr<std::vector<std::string>> ParseServers(absl::string_view text);

// The reverse of ParseHostPort. Puts a host that contains a colon in brackets.
std::string JoinHostPort(absl::string_view host, uint16_t port);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_HOST_PORT_H_
