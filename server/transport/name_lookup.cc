#include "server/transport/name_lookup.h"

#include <netdb.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/net/ip_address.h"
#include "common/text/host_port.h"

namespace fila::transport {
namespace {

bool IsIpv6(const std::string& host) { return absl::StrContains(host, ':'); }

// A target of gRPC has one family, so IPv4 addresses among others get their mapped form.
std::string TargetOf(const std::vector<std::string>& hosts, uint16_t port) {
  const bool ipv6 = std::any_of(hosts.begin(), hosts.end(), IsIpv6);
  const auto append = [&](std::string* list, const std::string& host) {
    *list += JoinHostPort(ipv6 && !IsIpv6(host) ? "::ffff:" + host : absl::StrReplaceAll(host, {{"%", "%25"}}), port);
  };
  return absl::StrCat(ipv6 ? "ipv6:" : "ipv4:", absl::StrJoin(hosts, ",", append));
}

absl::StatusOr<std::string> AskSystem(const HostPort& name) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int failure = getaddrinfo(name.host.c_str(), nullptr, &hints, &found); failure != 0) {
    const bool absent = failure == EAI_NONAME || failure == EAI_NODATA;
    return absl::Status(absent ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable, gai_strerror(failure));
  }
  const auto free_found = absl::MakeCleanup([found] { freeaddrinfo(found); });
  std::vector<std::string> hosts;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> host{};
    if (getnameinfo(one->ai_addr, one->ai_addrlen, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) == 0) {
      hosts.emplace_back(host.data());
    }
  }
  return TargetOf(hosts, name.port);
}

}  // namespace

struct NameLookup::State {
  std::optional<HostPort> name;  // constant; empty: the address is a number
  std::mutex mutex;
  absl::StatusOr<std::string> target = std::string();
  std::optional<std::chrono::steady_clock::time_point> began;  // of the lookup in progress
};

NameLookup::NameLookup(const std::string& address) : state_(std::make_shared<State>()) {
  absl::StatusOr<HostPort> parsed = ParseHostPort(address);
  if (!parsed.ok() || IsIpv6(parsed->host) || IpAddress::Parse(parsed->host)) return;
  state_->name = *std::move(parsed);
  state_->target = absl::UnavailableError("no name server has answered yet");
}

void NameLookup::Refresh() {
  const std::lock_guard lock(state_->mutex);
  if (!state_->name || state_->began) return;
  state_->began = std::chrono::steady_clock::now();
  std::thread([state = state_, name = *state_->name] {
    pthread_setname_np(pthread_self(), "fila:lookup");
    absl::StatusOr<std::string> target = AskSystem(name);
    const std::lock_guard answered(state->mutex);
    if (!absl::IsUnavailable(target.status()) || !state->target.ok()) state->target = std::move(target);
    state->began.reset();
  }).detach();
}

NameLookup::Answer NameLookup::Newest() const {
  const std::lock_guard lock(state_->mutex);
  const auto now = std::chrono::steady_clock::now();
  return {.target = state_->target, .pending_for = now - state_->began.value_or(now)};
}

}  // namespace fila::transport
