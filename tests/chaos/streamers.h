// Workers of a chaos run that leave their leases to a node. Many of their tasks outlast a lease. They settle on the
// stream or with a call to any node, and name their tasks in a new stream when one ends.
//
// A client can't see the node's renewals, so the ledger only relies on each lease's first duration. That the renewals
// work is checked after the faults.
#ifndef FILA_TESTS_CHAOS_STREAMERS_H_
#define FILA_TESTS_CHAOS_STREAMERS_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "tests/chaos/ledger.h"
#include "tests/integration/cluster.h"

namespace fila::chaos {

class Streamers {
 public:
  // What the threads share.
  struct Tally {
    absl::Time CalmSince() const {
      return calm_since_us == 0 ? absl::InfiniteFuture() : absl::FromUnixMicros(calm_since_us);
    }

    std::atomic<int64_t> calm_since_us = 0;
    std::atomic<uint64_t> streams = 0;
    std::atomic<uint64_t> carried = 0;       // tasks that were named in a new stream
    std::atomic<uint64_t> outlasted = 0;     // tasks that were settled on a stream after more than a lease time
    std::atomic<uint64_t> kept_in_calm = 0;  // those of them that came after the faults
  };

  // Starts a thread for each of BusyQueues. The ledger must outlive this.
  Streamers(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed);

  // The faults are over. A task that comes from now on must keep its lease while its stream is open.
  void ExpectCalm() { tally_.calm_since_us = absl::ToUnixMicros(Now()); }
  // Whether one of those has outlasted its first lease.
  bool HasKeptALease() const { return tally_.kept_in_calm > 0; }
  // Returns when all calls have ended. The tasks that the workers still have return when their leases end.
  void Stop() { threads_.clear(); }
  std::string Summary() const;

 private:
  Tally tally_;
  std::vector<std::jthread> threads_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_STREAMERS_H_
