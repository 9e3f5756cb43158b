// A free slot goes to the group that holds the fewest tasks for its weight. Among equals, the oldest turn wins
// (docs/internals/task-rules.md, Order).
//
// That alone would stop a group that holds one long task, for as long as any other holds none. So a heavier group gets
// an extra turn if all of these hold, with 16 for kWaitPerSurplus:
// - It has waited 16 times as many turns as the lightest group.
// - It has waited 16 turns for one task beyond its share, 256 for two, and so on. That grows so fast that even the
//   slowest tasks win only a few slots.
// - Since the last extra turn there were 16 *passes*: deliveries to the lightest group although a heavier one had an
//   older turn. Otherwise a new group would wait behind thousands of others, because all of them have waited long.
#ifndef FILA_SERVER_QUEUE_RULES_ACTIVE_LANES_H_
#define FILA_SERVER_QUEUE_RULES_ACTIVE_LANES_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "server/queue/rules/lane_index.h"

namespace fila::queue {

inline constexpr uint32_t kWaitPerSurplus = 16;
// How many different loads are compared for one delivery.
inline constexpr size_t kLoadsComparedMax = 8;

// What a group holds, and what it is entitled to.
struct Share {
  bool operator==(const Share&) const = default;

  uint64_t held = 0;
  uint32_t weight = 1;
};

// A lane that waits for a delivery. They are sorted by load, and those with equal shares are neighbours.
struct Contender {
  bool operator<(const Contender& other) const {
    const uint64_t load = share.held * other.share.weight;
    const uint64_t other_load = other.share.held * share.weight;
    if (load != other_load) return load < other_load;
    if (share.held != other.share.held) return share.held < other.share.held;
    if (resumes != other.resumes) return resumes;
    return turn != other.turn ? turn < other.turn : lane < other.lane;
  }

  Share share;
  uint64_t turn = 0;
  uint32_t lane = 0;
  bool resumes = false;  // its next task does (resuming.h), so it comes first among equals
};
using Contenders = absl::btree_set<Contender>;

// The first contender whose share differs from that of `one`.
Contenders::const_iterator NextShare(const Contenders& all, const Contender& one);

struct Decision {
  Contenders::const_iterator winner;
  uint32_t passes = 0;  // after its delivery
};
// Chooses the next lane. There must be a contender, and all turns are below `next_turn`.
Decision Decide(const Contenders& all, uint64_t next_turn, uint32_t passes);

// The lanes that wait for a turn while their group holds tasks. Their order changes with every lease and every ack, so
// it is kept only here, instead of in rows of kind kTurn. It is rebuilt at the start from the leases and the rows of
// their lanes, so it is the same on every node. Not thread-safe.
class ActiveLanes {
 public:
  // The priorities of a queue at which a lane has leases, or is active. No other need be searched for a group's lanes.
  struct Busy {
    Priorities leased;
    Priorities active;
  };

  // `lanes` and `priority` are those in the lane's row.
  void Add(uint32_t lanes, uint32_t priority, const Contender& contender);
  void Remove(uint32_t lane);
  // A lane gains or loses so many leases.
  void CountLeases(uint32_t lanes, uint32_t priority, int leases);
  Busy BusyIn(uint32_t lanes) const;
  bool Has(uint32_t lane) const { return by_lane_.contains(lane); }
  // Valid until the next change.
  const Contenders& Of(uint32_t lanes, uint32_t priority) const;

 private:
  struct OfQueue {
    std::array<Contenders, kPriorityMax + 1> contenders;
    std::array<uint32_t, kPriorityMax + 1> leases{};
    Busy busy;
  };
  struct Filed {
    uint32_t lanes = 0;
    uint32_t priority = 0;
    Contender contender;
  };
  using Queues = absl::flat_hash_map<uint32_t, OfQueue>;

  void ForgetIfIdle(Queues::iterator queue);

  // Never iterate over these: their order differs between nodes.
  Queues queues_;
  absl::flat_hash_map<uint32_t, Filed> by_lane_;
  Contenders nobody_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_ACTIVE_LANES_H_
