// Works out how many tasks a queue can deliver, so that the leader knows which dequeues to propose. It writes no rows,
// but its reads count as work.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_READY_HINTS_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_READY_HINTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// Not thread-safe.
class ReadyHints {
 public:
  ReadyHints(const AppliedEntry& entry, const LeaseIndex& lease_index, LaneIndex& lane_index, DeliveryRules& rules)
      : entry_(entry), lease_index_(lease_index), lane_index_(lane_index), rules_(rules) {}

  void Note(const CachedQueue& queue);
  // After Note: a dequeue has found that all ready tasks but the suspects belong to busy groups.
  void NoteOthersBlocked(const CachedQueue& queue);
  // By name.
  std::vector<ReadyCount> Take();
  void NoteGone(const std::string& queue) { by_queue_[queue] = {.queue = queue}; }

 private:
  // No dequeue can get more tasks than this, suspects aside.
  uint64_t OthersDeliverable(const CachedQueue& queue);
  void NoteLimitedWorkers(const CachedQueue& queue, ReadyCount* hint) const;

  const AppliedEntry& entry_;
  const LeaseIndex& lease_index_;
  LaneIndex& lane_index_;
  DeliveryRules& rules_;
  std::map<std::string, ReadyCount> by_queue_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_READY_HINTS_H_
