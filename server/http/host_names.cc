#include "server/http/host_names.h"

#include <algorithm>
#include <boost/asio/ip/host_name.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "server/common/net/ip_address.h"

namespace fila::http {

std::string HostName(absl::string_view host) {
  const char end = absl::ConsumePrefix(&host, "[") ? ']' : ':';
  return absl::AsciiStrToLower(absl::StripSuffix(host.substr(0, host.find(end)), "."));
}

bool IsOwnHost(absl::string_view host, const std::vector<std::string>& names) {
  const std::string name = HostName(host);
  if (!absl::StrContains(host, '.') || name == "localhost" || IpAddress::Parse(name).has_value()) return true;
  const auto is_it = [&](const std::string& own) { return HostName(own) == name; };
  boost::system::error_code unknown;
  return std::any_of(names.begin(), names.end(), is_it) || is_it(boost::asio::ip::host_name(unknown));
}

}  // namespace fila::http
