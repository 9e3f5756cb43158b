// Entries are applied in order, so a small call waits for all payloads that earlier entries write or read. The leader
// keeps those few: further heavy calls wait here, in the order of their arrival, and the others pass them. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_HEAVY_CALLS_H_
#define FILA_SERVER_REPLICA_CALLS_HEAVY_CALLS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "server/replica/calls/call_context.h"
#include "server/replica/calls/lease_planner.h"
#include "server/replica/calls/task_supply.h"

namespace fila::replica {

// What an entry will cost when it is applied, as far as the leader can tell.
struct EntryWeight {
  bool leases = false;       // it has leases that seem small, but can still turn out to be large
  uint64_t heavy_bytes = 0;  // the payloads that its heavy calls write or read
};

// Not thread-safe.
class HeavyCalls {
 public:
  HeavyCalls(const CallContext* context, const TaskSupply* supply) : context_(*context), supply_(*supply) {}

  // Keeps the call and returns true if it must wait. Otherwise it counts the call in `entry`, which is being formed.
  bool Hold(const Call& call, EntryWeight* entry);
  // If there is room again, puts the held calls back in front. Those that still don't fit are held again.
  void Readmit(AdmittedCalls* admitted);
  // This node does not lead. Its entries still count until they are applied or dropped.
  void Reset();

  void OnProposed(LogIndex index, const EntryWeight& weight) { unapplied_[index] = weight; }
  void OnAppliedOrDropped(LogIndex index) { unapplied_.erase(index); }
  void OnStoreLag(const StoreLag& event) { store_behind_ = event.behind; }

 private:
  // About how many bytes of payloads the call will write or read when it is applied; 0 if they are few.
  uint64_t HeavyBytes(const Call& call) const;
  bool HasRoomForLeases() const;
  // `bytes`: those of the entry that is being formed.
  bool HasRoomForHeavy(uint64_t bytes) const;

  const CallContext& context_;
  const TaskSupply& supply_;
  std::map<LogIndex, EntryWeight> unapplied_;
  AdmittedCalls held_leases_;
  AdmittedCalls held_heavy_;
  std::set<std::string> held_queues_;  // of the enqueues in held_heavy_
  bool store_behind_ = false;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_HEAVY_CALLS_H_
