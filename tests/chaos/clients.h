// The load of a chaos run: producers and workers, each with its own thread, that use every call of the queue, and the
// final drain.
#ifndef FILA_TESTS_CHAOS_CLIENTS_H_
#define FILA_TESTS_CHAOS_CLIENTS_H_

#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "tests/chaos/caller.h"
#include "tests/chaos/ledger.h"
#include "tests/integration/cluster.h"

namespace fila::chaos {

// The queues that producers and workers share.
const std::vector<std::string>& BusyQueues();
// One producer fills this queue and nobody takes tasks out until the drain, so their order is known.
inline constexpr char kKeptQueue[] = "kept";

class Clients {
 public:
  // Starts the threads. The ledger must outlive this.
  Clients(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed, const NodeFilter& filter = nullptr);
  ~Clients() { Stop(); }

  // Returns when all calls have ended.
  void Stop();

 private:
  std::vector<std::jthread> threads_;
};

// Dequeues and acknowledges everything in every queue. Returns false if a queue does not become empty.
// Node 1 must be running.
bool DrainAll(const testing::Cluster& cluster, Ledger* ledger, const NodeFilter& filter = nullptr);

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_CLIENTS_H_
