#include "common/text/host_port.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/text/number.h"
#include "common/text/quoted.h"

namespace fila {

absl::StatusOr<HostPort> ParseHostPort(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  const size_t colon = text.rfind(':');
  if (colon == absl::string_view::npos) return absl::InvalidArgumentError("give host:port, such as 127.0.0.1:50051");
  absl::string_view host = text.substr(0, colon);
  if (host.find_first_of("/@") != absl::string_view::npos || absl::StrContains(text, "://")) {
    return absl::InvalidArgumentError("give host:port, not a URL, such as 127.0.0.1:50051");
  }
  const bool bracketed = absl::StartsWith(host, "[") && absl::EndsWith(host, "]");
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (host.empty() || host.find_first_of(bracketed ? "[]" : "[]:") != absl::string_view::npos) {
    return absl::InvalidArgumentError("give host:port, with a numeric IPv6 host in brackets, such as [::1]:50051");
  }
  if (!std::all_of(host.begin(), host.end(), absl::ascii_isgraph)) {
    return absl::InvalidArgumentError("give the host in ASCII, without spaces, such as xn--mnchen-3ya.example:50051");
  }
  const std::optional<uint64_t> port = ParseNumber(absl::StripPrefix(text.substr(colon + 1), "+"), kPortMax);
  if (port.value_or(0) == 0) {
    return absl::InvalidArgumentError(absl::StrCat("give host:port with a port from 1 to ", kPortMax));
  }
  return HostPort{.host = std::string(host), .port = static_cast<uint16_t>(*port)};
}

std::vector<absl::string_view> SplitAddresses(absl::string_view text) {
  return absl::StrSplit(text, absl::ByAnyChar(",; \t\r\n"), absl::SkipEmpty());
}

absl::StatusOr<std::vector<std::string>> ParseServers(absl::string_view text) {
  std::vector<std::string> servers;
  for (const absl::string_view given : SplitAddresses(text)) {
    absl::string_view plain = given;
    for (const absl::string_view scheme : {"dns:///", "dns:", "ipv4:", "ipv6:"}) {
      if (absl::StartsWith(plain, scheme) && absl::StrContains(plain.substr(scheme.size()), ':')) {
        plain.remove_prefix(scheme.size());
        break;
      }
    }
    const bool local = plain.rfind(':') == 0;
    const absl::StatusOr<HostPort> address = ParseHostPort(absl::StrCat(local ? "localhost" : "", plain));
    if (!address.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(Quoted(given), " is not a server address: ", address.status().message()));
    }
    servers.push_back(JoinHostPort(address->host, address->port));
  }
  if (servers.empty()) return absl::InvalidArgumentError("names no server; give host:port, such as 127.0.0.1:50051");
  return servers;
}

std::string JoinHostPort(absl::string_view host, uint16_t port) {
  if (host.find(':') != absl::string_view::npos) return absl::StrCat("[", host, "]:", port);
  return absl::StrCat(host, ":", port);
}

}  // namespace fila
