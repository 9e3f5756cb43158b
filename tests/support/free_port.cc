#include "tests/support/free_port.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <mutex>
#include <random>
#include <stdexcept>
#include <string>

namespace fila::testing {
namespace {

// As in tests/harness/ports.py, which explains the claims.
constexpr int kFirstPort = 10'100;
constexpr int kBlockPorts = 100;
constexpr int kBlocks = 89;

// Returns the first port of a block that is ours until this program ends.
int ClaimBlock() {
  const int claim = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int start = static_cast<int>(std::random_device()() % kBlocks);
  for (int i = 0; i < kBlocks; ++i) {
    const int first = kFirstPort + (start + i) % kBlocks * kBlockPorts;
    const std::string name = "fila-test-ports-" + std::to_string(first);
    sockaddr_un address{.sun_family = AF_UNIX};
    const size_t size = offsetof(sockaddr_un, sun_path) + 1 + name.copy(address.sun_path + 1, name.size());
    if (bind(claim, reinterpret_cast<const sockaddr*>(&address), static_cast<socklen_t>(size)) == 0) return first;
  }
  close(claim);
  throw std::runtime_error("other tests hold all blocks of ports");
}

bool CanListen(int port) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool free = bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  close(listener);
  return free;
}

}  // namespace

int FreePort() {
  static std::mutex mutex;
  static int next = 0;
  const std::lock_guard lock(mutex);
  for (;;) {
    if (next % kBlockPorts == 0) next = ClaimBlock();
    const int port = next++;
    if (CanListen(port)) return port;
  }
}

}  // namespace fila::testing
