#include "tests/support/free_port.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <mutex>
#include <random>
#include <set>

namespace fila::testing {
namespace {

constexpr int kPortMin = 20'000;
constexpr int kPortMax = 32'000;  // outgoing connections get higher ones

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
  static std::mt19937 random(std::random_device{}());
  static std::set<int> taken;
  const std::lock_guard lock(mutex);
  // Two shards of a suite run side by side. One gets the even ports, the other the odd ones.
  const char* const shard = std::getenv("GTEST_SHARD_INDEX");
  for (;;) {
    const int port = std::uniform_int_distribution<int>(kPortMin, kPortMax)(random);
    if (shard != nullptr && port % 2 != std::atoi(shard) % 2) continue;
    if (!taken.contains(port) && CanListen(port)) {
      taken.insert(port);
      return port;
    }
  }
}

}  // namespace fila::testing
