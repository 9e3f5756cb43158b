// Listens on a TCP port of this machine, with the same error messages everywhere.
#ifndef FILA_SERVER_COMMON_NET_LISTEN_H_
#define FILA_SERVER_COMMON_NET_LISTEN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace fila {

// Connections that can wait to be accepted. The kernel has its own limit, too.
inline constexpr int kListenBacklog = 1024;

// Owns a listening socket and closes it. Movable.
class ListeningSocket {
 public:
  ListeningSocket(int fd, int family) : fd_(fd), family_(family) {}
  ListeningSocket(ListeningSocket&& other) noexcept;
  ListeningSocket& operator=(ListeningSocket&& other) noexcept;
  ~ListeningSocket();

  int family() const { return family_; }  // AF_INET or AF_INET6
  int fd() const { return fd_; }
  uint16_t port() const;
  // Gives up the descriptor. The caller must close it.
  int Release();

 private:
  int fd_;
  int family_;
};

struct ListenOptions {
  std::string host;                // a name, an IPv4 address, or an IPv6 address with or without brackets
  uint16_t port = 0;               // 0: any free port, the same for all addresses of the host
  absl::string_view flag;          // the flag that sets the port: "--port"
  absl::string_view instead = {};  // how to do without the port, such as " (0: none)"
};

// Opens one socket for each address of the host that this machine has. "::" stands for all addresses, also those of
// IPv4. The messages of errors say what to do, and no socket stays open.
// FAILED_PRECONDITION: the port is in use or not allowed. INVALID_ARGUMENT: this machine has no such host.
absl::StatusOr<std::vector<ListeningSocket>> Listen(const ListenOptions& options);

// Whether this error of Listen can pass by itself: the address is not up yet, no name server answers, or an outgoing
// connection has the port.
bool MayWorkLater(const absl::Status& status);

}  // namespace fila

#endif  // FILA_SERVER_COMMON_NET_LISTEN_H_
