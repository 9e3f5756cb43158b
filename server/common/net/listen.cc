#include "server/common/net/listen.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <set>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/text/host_port.h"

namespace fila {
namespace {

constexpr absl::string_view kMayWorkLater = "fila/may_work_later";

absl::Status ForNow(absl::Status status) {
  status.SetPayload(kMayWorkLater, absl::Cord());
  return status;
}

// Whether the kernel's tables show that no program listens on the port. False if they can't be read.
bool NobodyListensOn(uint16_t port) {
  constexpr absl::string_view kListening = "0A";
  const std::string suffix = absl::StrCat(":", absl::Hex(port, absl::kZeroPad4));
  bool read = false;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line); read = true) {
      const std::vector<absl::string_view> cells = absl::StrSplit(line, ' ', absl::SkipEmpty());
      if (cells.size() > 3 && cells[3] == kListening && absl::EndsWithIgnoreCase(cells[1], suffix)) return false;
    }
  }
  return read;
}

absl::Status ListenError(const ListenOptions& options, int error) {
  const std::string where = JoinHostPort(options.host, options.port);
  if (error == EADDRINUSE && NobodyListensOn(options.port)) {
    return ForNow(absl::FailedPreconditionError(
        absl::StrCat(where, " is in use, but no program listens there: an outgoing connection may have the ",
                     "port. Try again, and reserve it in net.ipv4.ip_local_reserved_ports, or choose another ",
                     options.flag, options.instead)));
  }
  if (error == EADDRNOTAVAIL) {
    return ForNow(absl::InvalidArgumentError(absl::StrCat(
        "cannot listen on ", where, ": this machine does not have that address, or not yet; check --host")));
  }
  if (error == EADDRINUSE) {
    return absl::FailedPreconditionError(absl::StrCat(where, " is in use: stop the program that listens there, or ",
                                                      "choose another ", options.flag, options.instead));
  }
  if (error == EACCES) {
    return absl::FailedPreconditionError(
        absl::StrCat("no permission to listen on ", where, ": choose a ", options.flag, " above 1023"));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("cannot listen on ", where, ": ", std::strerror(error), "; check --host"));
}

// Uses `port` instead of the address's port, unless it is 0. If it fails, `error` gets the errno.
absl::StatusOr<ListeningSocket> ListenAt(const addrinfo& address, uint16_t port, const ListenOptions& options,
                                         int* error) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    *error = errno;
    return absl::InternalError(absl::StrCat("cannot open a socket: ", std::strerror(*error)));
  }
  ListeningSocket listening(fd, address.ai_family);
  if (port != 0 && address.ai_family == AF_INET6) {
    reinterpret_cast<sockaddr_in6*>(address.ai_addr)->sin6_port = htons(port);
  } else if (port != 0) {
    reinterpret_cast<sockaddr_in*>(address.ai_addr)->sin_port = htons(port);
  }
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const int off = 0;
  if (address.ai_family == AF_INET6) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  if (bind(fd, address.ai_addr, address.ai_addrlen) != 0 || listen(fd, kListenBacklog) != 0) {
    *error = errno;
    return ListenError(options, *error);
  }
  return listening;
}

}  // namespace

ListeningSocket::ListeningSocket(ListeningSocket&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)), family_(other.family_) {}

ListeningSocket& ListeningSocket::operator=(ListeningSocket&& other) noexcept {
  std::swap(fd_, other.fd_);
  std::swap(family_, other.family_);
  return *this;
}

ListeningSocket::~ListeningSocket() {
  if (fd_ >= 0) close(fd_);
}

uint16_t ListeningSocket::port() const {
  sockaddr_storage own{};
  socklen_t size = sizeof(own);
  if (getsockname(fd_, reinterpret_cast<sockaddr*>(&own), &size) != 0) return 0;
  return ntohs(own.ss_family == AF_INET6 ? reinterpret_cast<const sockaddr_in6&>(own).sin6_port
                                         : reinterpret_cast<const sockaddr_in&>(own).sin_port);
}

int ListeningSocket::Release() { return std::exchange(fd_, -1); }

absl::StatusOr<std::vector<ListeningSocket>> Listen(const ListenOptions& options) {
  addrinfo hints = {};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const std::string& host = options.host;
  const std::string bare =
      host.size() > 2 && host.front() == '[' && host.back() == ']' ? host.substr(1, host.size() - 2) : host;
  if (const int failure = getaddrinfo(bare.c_str(), absl::StrCat(options.port).c_str(), &hints, &found); failure != 0) {
    const absl::Status unknown = absl::InvalidArgumentError(
        absl::StrCat("host \"", host, "\" is unknown: ", gai_strerror(failure), "; check --host"));
    return failure == EAI_AGAIN ? ForNow(unknown) : unknown;
  }
  const auto free_found = absl::MakeCleanup([found] { freeaddrinfo(found); });
  std::vector<ListeningSocket> sockets;
  std::set<std::string> seen;  // a hosts file can list an address twice
  absl::Status absent;
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    if (!seen.emplace(reinterpret_cast<const char*>(address->ai_addr), address->ai_addrlen).second) continue;
    const uint16_t port = sockets.empty() ? options.port : sockets.front().port();
    int error = 0;
    absl::StatusOr<ListeningSocket> one = ListenAt(*address, port, options, &error);
    if (one.ok()) {
      sockets.push_back(*std::move(one));
    } else if (error == EAFNOSUPPORT && bare == "::") {  // a kernel without IPv6
      return Listen({.host = "0.0.0.0", .port = options.port, .flag = options.flag, .instead = options.instead});
    } else if (error == EAFNOSUPPORT || error == EADDRNOTAVAIL) {
      absent = one.status();
    } else {
      return one.status();
    }
  }
  if (sockets.empty()) return absent;
  return sockets;
}

bool MayWorkLater(const absl::Status& status) { return status.GetPayload(kMayWorkLater).has_value(); }

}  // namespace fila
