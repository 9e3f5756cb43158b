// Knows which dequeues may have leases already, so that the leader need not ask the log about the others. Pure.
//
// A request has leases only if the applied state has them, or an entry that is not applied yet gives it some. Every
// node follows the first from the hints, because it may lead later. A leader knows the second for its own entries, so
// it can tell once it has applied those of earlier leaders.
#ifndef FILA_SERVER_REPLICA_CALLS_LIVE_REQUESTS_H_
#define FILA_SERVER_REPLICA_CALLS_LIVE_REQUESTS_H_

#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "common/cluster/ids.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/hash.h"

namespace fila::replica {

// Not thread-safe. Holds at most one number for each live lease, and for each dequeue in progress.
class LiveRequests {
 public:
  // Must get all hints, in order.
  void OnApplied(LogIndex index, const queue::Hints& hints) {
    applied_ = index;
    if (hints.leases_loaded) leases_.clear();
    complete_ = complete_ || hints.leases_loaded;
    for (const queue::LeaseChange& change : hints.leases) Count(change.request, change.leases, &leases_);
  }
  void OnStateReplaced() { complete_ = false; }

  // This node proposes all batches after `commit`.
  void OnServing(LogIndex commit) {
    inherited_ = commit;
    proposed_.clear();
  }
  void OnProposed(const storage::v1::LeaseCommand& lease) { Count(HashOf(lease), 1, &proposed_); }
  void OnFinished(const storage::v1::LeaseCommand& lease) { Count(HashOf(lease), -1, &proposed_); }

  // Only on the leader. A wrong "yes" costs an entry. "No" is certain.
  bool MayHaveLeases(const storage::v1::LeaseCommand& lease) const {
    const uint64_t request = HashOf(lease);
    return !complete_ || applied_ < inherited_ || leases_.contains(request) || proposed_.contains(request);
  }

 private:
  using Counts = absl::flat_hash_map<uint64_t, int64_t>;

  static uint64_t HashOf(const storage::v1::LeaseCommand& lease) {
    return queue::HashOfRequest(lease.worker_id(), lease.request_id());
  }
  static void Count(uint64_t request, int64_t change, Counts* counts) {
    const auto count = counts->try_emplace(request, 0).first;
    count->second += change;
    if (count->second <= 0) counts->erase(count);
  }

  Counts leases_;
  Counts proposed_;
  bool complete_ = false;  // leases_ has all of the applied state's
  LogIndex applied_ = 0;
  LogIndex inherited_ = 0;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_LIVE_REQUESTS_H_
