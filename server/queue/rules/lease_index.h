// Remembers which workers hold leases. Rebuilt at start from the leases in the table, so it is the same on every node.
#ifndef FILA_SERVER_QUEUE_RULES_LEASE_INDEX_H_
#define FILA_SERVER_QUEUE_RULES_LEASE_INDEX_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rules/active_lanes.h"

namespace fila::queue {

// Not thread-safe.
class LeaseIndex {
 public:
  // A leased suspect.
  struct Trial {
    uint64_t sequence = 0;
    bool alone = false;  // its worker must have no other task
  };
  using Trials = std::map<std::string, Trial, std::less<>>;  // by worker
  // The lane and the sequence of each leased task.
  using Places = absl::btree_set<std::pair<uint32_t, uint64_t>>;

  // `row` is that of a leased task. Its lane is counted apart, by CountIn.
  void Add(uint32_t queue, const TaskRow& row);
  void Remove(uint32_t queue, const TaskRow& row);
  // Lanes calls this just before it changes the lane's row for a lease that begins or ends.
  void CountIn(uint32_t number, const LaneRow& lane, int leases);

  bool HoldsAny(uint32_t queue, std::string_view worker_id) const;
  uint64_t LeasedIn(uint32_t lane) const {
    const auto found = in_lane_.find(lane);
    return found == in_lane_.end() ? 0 : found->second;
  }
  // Of the tasks that have no lane.
  uint64_t LeasedInLine(uint32_t queue) const;
  ActiveLanes& active() { return active_; }
  const ActiveLanes& active() const { return active_; }
  // The workers that hold a suspect of the queue.
  const Trials& TrialsOf(uint32_t queue) const;
  // Only for views. Includes purged tasks until they are swept.
  const Places& Leases(uint32_t queue) const;
  // The same. Visits the workers by queue and id, from this one on, until the visitor returns false.
  using HolderVisitor = std::function<bool(uint32_t queue, std::string_view worker_id, uint64_t leased)>;
  void VisitHolders(uint32_t queue, std::string_view worker_id, const HolderVisitor& visit) const;

 private:
  struct OfQueue {
    std::map<std::string, uint64_t, std::less<>> leases;  // by worker
    Trials trials;
    Places places;
    uint64_t in_line = 0;
  };

  std::map<uint32_t, OfQueue> queues_;
  absl::flat_hash_map<uint32_t, uint64_t> in_lane_;
  ActiveLanes active_;
  OfQueue nothing_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_LEASE_INDEX_H_
