#include "server/frontend/http/server/host_names.h"

#include <algorithm>
#include <boost/asio/ip/host_name.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/net/ip_address.h"

namespace fila::http {
namespace {

// Domains that are reserved for private use, and those of Kubernetes.
constexpr absl::string_view kPrivateDomains[] = {".localhost", ".internal", ".svc", ".cluster.local"};

// A top-level domain has only letters, or begins with xn--. So names such as node1.shop_default, of a network in
// Compose, and fila.team-a, of a namespace in Kubernetes, can't be registered.
bool IsPrivateName(absl::string_view name) {
  const absl::string_view top = name.substr(name.rfind('.') + 1);
  if (!std::ranges::all_of(top, absl::ascii_isalpha) && !absl::StartsWith(top, "xn--")) return true;
  return std::ranges::any_of(kPrivateDomains, [&](absl::string_view domain) { return absl::EndsWith(name, domain); });
}

// Pods reach fila-1.fila-nodes.shop.svc as fila-1.fila-nodes.shop, its services as fila-nodes.shop and fila.shop.
// Any other name in the namespace could be a site, because .shop is also a top-level domain.
bool IsShortFormOf(const std::string& pod, const std::string& name) {
  const std::vector<absl::string_view> labels = absl::StrSplit(pod, '.');
  if (labels.size() < 4 || labels[3] != "svc") return false;
  const absl::string_view set = labels[0].substr(0, labels[0].rfind('-'));
  const std::string service = absl::StrCat(labels[1], ".", labels[2]);
  return name == service || name == absl::StrCat(labels[0], ".", service) || name == absl::StrCat(set, ".", labels[2]);
}

}  // namespace

std::string HostName(absl::string_view host) {
  const char end = absl::ConsumePrefix(&host, "[") ? ']' : ':';
  return absl::AsciiStrToLower(absl::StripSuffix(host.substr(0, host.find(end)), "."));
}

bool IsOwnHost(absl::string_view host, const std::vector<std::string>& names) {
  const std::string name = HostName(host);
  if (!absl::StrContains(host, '.') || name == "localhost" || IpAddress::Parse(name).has_value()) return true;
  if (IsPrivateName(name)) return true;
  const auto is_it = [&](const std::string& own) {
    return HostName(own) == name || IsShortFormOf(HostName(own), name);
  };
  boost::system::error_code unknown;
  return std::any_of(names.begin(), names.end(), is_it) || is_it(boost::asio::ip::host_name(unknown));
}

}  // namespace fila::http
