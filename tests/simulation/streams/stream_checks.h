// What a stream with a concurrency promises its worker (queue.proto), checked against the oracle's view of each lease.
//
// These hold under all faults:
// - A stream gets no task while its concurrency is used up. A lease that has ended may give up its slot early only if
//   the node can have missed its ack: the worker brought it along, or the node has copied a state, and no renewal has
//   succeeded since.
// - A lease is reported as ended at most once, never while it is live, and as cancelled or timed out only if it was.
// - A node renews nothing for a closed stream, nothing that was settled on the stream, and nothing that would then
//   outlast its worker's last sign of life by more than two lease times or 11 s.
// - A lease does not expire, unless one of these happened since it was last extended: its worker was silent for more
//   than 8 s, its node was paused, or a renewal of it failed or took more than 200 ms. It is also excused if a
//   stalled log or a jump of cluster time made it shorter, or if it reached the stream too late for a renewal.
//
// These hold once the cluster is calm, within a second. A node that can have missed the news also gets the time for a
// renewal and its doubt.
// - A task that is settled takes up no slot, and a stream with a free slot asks for tasks.
// - The worker learns of each lease that ends before it is settled. The reason is exact unless news was missed.
// - The lease of a silent worker ends within two lease times or 11 s, and that of a closed stream within one.
#ifndef FILA_TESTS_SIMULATION_STREAMS_STREAM_CHECKS_H_
#define FILA_TESTS_SIMULATION_STREAMS_STREAM_CHECKS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "fila/v1/queue.pb.h"
#include "tests/simulation/oracle/lease_event.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// A ping after 4.5 s, and a client that looks at its connection every 5 s.
inline constexpr Micros kHealthySilence = 8 * kSecond;

// What a worker asks for.
struct StreamTerms {
  std::string worker_id;
  uint32_t concurrency = 1;
  Micros lease = kSecond;
  bool default_duration = false;
};

// Unique in a world.
using StreamNumber = size_t;

// Throws Violation. Not thread-safe.
class StreamChecks {
 public:
  explicit StreamChecks(World* world);

  // From now on, all nodes work and have caught up. Leadership can still be handed over.
  void OnCalm() { calm_since_ = world_->now(); }

  // What a node does and sees.
  StreamNumber OnOpened(const StreamTerms& terms, const std::vector<TaskRef>& held);
  void OnClosed(StreamNumber number) { streams_[number].open = false; }
  void OnHeard(StreamNumber number);
  void OnPaused(StreamNumber number) { streams_[number].paused_at = world_->now(); }
  void OnGap(StreamNumber number);
  void OnDelivered(StreamNumber number, uint64_t token);
  void OnTold(StreamNumber number, const v1::EndedLease& ended);
  void OnSettledOnStream(StreamNumber number, uint64_t token);
  void OnRenewing(StreamNumber number, uint64_t token);
  void OnRenewed(StreamNumber number, uint64_t token, Micros since, bool extended);

  // A worker sends its first ack or nack for a task, and gets an answer to one.
  void OnSettling(uint64_t token) { leases_.at(token).settling = true; }
  void OnSettled(uint64_t token) { leases_.at(token).settled_at = world_->now(); }

  // Call these two regularly: the first for each open stream.
  void CheckStream(StreamNumber number, size_t slots_taken);
  void CheckLeasesEnd();

  Micros Silence(StreamNumber number) const { return world_->now() - streams_[number].heard_at; }
  std::vector<TaskRef> LiveLeases() const;
  // Names the cases that the checks have met.
  const std::set<std::string>& seen() const { return seen_; }

 private:
  struct Lease {
    std::string task_id;
    std::optional<LeaseEvent::Kind> end = std::nullopt;
    Micros changed_at = 0;  // when it was last extended, or ended
    Micros ends_by = 0;     // unless there are faults
    Micros duration = 0;
    bool settling = false;
    std::optional<Micros> settled_at = std::nullopt;
  };
  // A lease in one stream.
  struct Slot {
    Micros since = 0;
    bool held = false;
    bool hears_settling = false;  // the node can't miss the worker's ack or nack
    bool hears_end = false;       // nor the end of the lease
    bool told = false;
    bool settled_here = false;
    std::multiset<Micros> renewing = {};  // since when each open renewal is
    Micros let_down_at = -1;              // when a renewal last failed, or ended late
  };
  struct Stream {
    StreamTerms terms;
    bool open = true;
    Micros heard_at = 0;
    // When each of these was last true.
    Micros quiet_at = -1;
    Micros silent_at = -1;
    Micros paused_at = -1;
    Micros gap_at = -1;
    std::map<uint64_t, Slot> slots = {};  // by token
  };

  void OnLease(const LeaseEvent& event);
  bool ExplainsExpiry(const Stream& stream, const Slot& slot, const Lease& lease) const;
  // Whether the node must know by now of something that happened to the lease at this time.
  bool MustKnow(const Stream& stream, const Slot& slot, Micros happened) const;

  World* world_;
  std::map<uint64_t, Lease> leases_;  // by token
  std::vector<Stream> streams_;
  std::optional<Micros> calm_since_;
  std::set<std::string> seen_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_STREAMS_STREAM_CHECKS_H_
