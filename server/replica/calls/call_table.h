// The client calls on a node: those of its own clients, and those that other nodes forwarded to it. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_CALL_TABLE_H_
#define FILA_SERVER_REPLICA_CALLS_CALL_TABLE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/replica/calls/call.h"

namespace fila::replica {

// At these limits, new enqueues, dequeues and reads are refused; updates at twice as much.
inline constexpr size_t kCallsMax = 200'000;
inline constexpr uint64_t kCallBytesMax = uint64_t{256} << 20;
// What a call counts besides its command. It is no sizeof, so that a node decides the same on every platform.
inline constexpr uint64_t kCallOverheadBytes = 304;

// A call with one small task takes about as much time as this many bytes of tasks in a batch.
inline constexpr uint64_t kCallWork = 4096;

// The unfinished enqueues, as bytes of tasks plus kCallWork for each call.
struct EnqueueWork {
  uint64_t all = 0;
  uint64_t large = 0;  // the part of large ones
  uint64_t crowded = 0;
};

// Owns the calls. All other classes keep only their numbers, and must expect that a call has ended meanwhile.
// Not thread-safe. Pointers to a Call are valid until it is erased.
class CallTable {
 public:
  bool empty() const { return calls_.empty(); }
  bool HasRoomFor(CommandClass command_class) const;
  const EnqueueWork& enqueue_work() const { return enqueue_work_; }
  // The size of the unfinished enqueues for this queue.
  uint64_t EnqueuedBytes(const std::string& queue) const;

  // The node is about to stop: clients get no new call in, and no dequeue waits any longer.
  void BeginStop() { stopping_ = true; }
  bool stopping() const { return stopping_; }

  // Adds the call in state kWaiting.
  Call& Add(Call&& call);
  // Null if the call has ended.
  Call* Find(CallNumber number);
  Call* Find(NodeId origin, uint64_t id);
  // Null also if it is in another state.
  Call* FindIn(CallState state, CallNumber number);
  // The transition must be legal (MayMove).
  void Move(Call& call, CallState next);
  void Erase(Call& call);

  // The calls in state kWaiting, oldest first. Moving a call changes this set.
  const std::set<CallNumber>& waiting() const { return waiting_; }
  // The oldest dequeue that is parked for `queue`, from this number on; null if there is none.
  Call* OldestParked(const std::string& queue, CallNumber from = 0);

  // Lets TakeDue return the call at wait_until too.
  void WatchWait(const Call& call) { due_.emplace(call.wait_until, call.number); }
  // Sets a later deadline.
  void Postpone(Call& call, absl::Time deadline);
  // Returns the calls whose deadline, or watched wait_until, has passed. Each time is reported once.
  std::vector<CallNumber> TakeDue(absl::Time now);
  absl::Time next_due() const { return due_.empty() ? absl::InfiniteFuture() : due_.begin()->first; }

  // In order of arrival. The callback must not add or erase.
  template <typename F>
  void ForEach(F&& f) {
    for (auto& [number, call] : calls_) f(call);
  }

 private:
  void LeaveState(Call& call);

  std::map<CallNumber, Call> calls_;
  std::map<std::pair<NodeId, uint64_t>, CallNumber> numbers_;
  std::set<CallNumber> waiting_;
  std::map<std::string, std::set<CallNumber>> parked_;  // by queue
  std::set<std::pair<absl::Time, CallNumber>> due_;
  CallNumber last_number_ = 0;
  uint64_t bytes_ = 0;
  EnqueueWork enqueue_work_;
  std::map<std::string, uint64_t> queue_bytes_;
  bool stopping_ = false;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_CALL_TABLE_H_
