// Reads and writes the rows that lead to lanes: their names and their turns (rows.h). Remembers enough about them to
// spare most reads of the table. That never changes an answer, so nodes may remember different things.
#ifndef FILA_SERVER_QUEUE_RULES_LANE_INDEX_H_
#define FILA_SERVER_QUEUE_RULES_LANE_INDEX_H_

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

using Priorities = std::bitset<kPriorityMax + 1>;

struct Turn {
  uint64_t turn = 0;
  uint32_t lane = 0;
};

// Not thread-safe. Once it has read a queue's rows of these kinds, nobody else may write them.
// Where a function takes a LaneRow, it stands for the lane's queue, priority and group.
class LaneIndex {
 public:
  explicit LaneIndex(Ledger* ledger) : ledger_(ledger) {}

  // The lane's number; 0 if it does not exist.
  uint32_t Find(const LaneRow& lane);
  void Add(const LaneRow& lane, uint32_t number);
  void Remove(const LaneRow& lane);
  // The lanes of the same group with other priorities, lowest first.
  std::vector<uint32_t> Siblings(const LaneRow& lane);
  // The same, but only with these priorities.
  std::vector<uint32_t> Siblings(const LaneRow& lane, Priorities among);
  // All lanes of a group, in the same order.
  std::vector<uint32_t> OfGroup(uint32_t lanes, std::string_view group);

  void AddTurn(const LaneRow& lane, Turn turn);
  void RemoveTurn(const LaneRow& lane, uint64_t turn);
  // The first turns from `from` on that are neither active nor parked. `turns_max` is at least 1.
  std::vector<Turn> Next(uint32_t lanes, uint32_t priority, uint64_t from, size_t turns_max);
  // The turn for a parked lane that wakes: ahead of all lanes that have delivered since it was parked. `plain_turn` is
  // that of the tasks without a lane, or kParked. 0 means that the last turn will do.
  uint64_t TurnAfterParking(const LaneRow& lane, uint64_t plain_turn);
  // The turn for a lane that gets a row again, or 0 for the last. It keeps its number if it can.
  uint64_t TurnAtRest(const LaneRow& lane, uint64_t next_turn);
  // The first turns that were parked before the queue gave out the turn `before`.
  std::vector<Turn> Parked(uint32_t lanes, uint32_t priority, uint64_t before, size_t turns_max);

 private:
  struct OfQueue {
    std::optional<Priorities> priorities;  // all that have a lane, and perhaps more
    // By priority: there is no turn below this. Saves a search over the turns that were taken.
    std::array<uint64_t, kPriorityMax + 1> first_turn{};
    Priorities has_first;  // a lane is known to have that turn
    // No two lanes have a turn above this. Only those that go to the front take a number that was given out before.
    uint64_t shared_until = kParked;
  };

  OfQueue& Of(uint32_t lanes);
  // kParked if there is none.
  uint64_t FirstTurn(uint32_t lanes, uint32_t priority);
  // 0 if another lane has it.
  uint64_t IfFree(const LaneRow& lane, uint64_t turn);
  uint64_t TurnBefore(const LaneRow& lane, uint64_t front);
  Priorities PrioritiesOf(uint32_t lanes);
  std::vector<uint32_t> FindAll(uint32_t lanes, Priorities priorities, std::string_view group);
  // `key_` is the lane's name.
  void Remember(uint32_t number);
  // Reads from `key_` to `end_key_`.
  std::vector<Turn> ReadTurns(size_t turns_max);

  Ledger* ledger_;
  // Never iterate over these: their order differs between nodes.
  absl::flat_hash_map<uint32_t, OfQueue> queues_;
  absl::flat_hash_map<std::string, uint32_t> numbers_;  // by the key of the name
  size_t numbers_bytes_ = 0;
  uint64_t refused_names_ = 0;
  std::string key_;
  std::string end_key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_LANE_INDEX_H_
