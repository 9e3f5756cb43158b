// Reads and writes the rows of the ready tasks in lanes. Lanes take turns, so each delivery would be a search of the
// table. This keeps the first rows of each lane in memory. That never changes an answer, so nodes may keep different
// ones.
#ifndef FILA_SERVER_QUEUE_RULES_LANE_HEADS_H_
#define FILA_SERVER_QUEUE_RULES_LANE_HEADS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// Not thread-safe. Once it has read a lane's rows, nobody else may write them.
class LaneHeads {
 public:
  // A place among the ready tasks of a lane. It starts at the first, and is valid until the next Add, Remove or Trim.
  struct Cursor {
    uint32_t lane = 0;
    uint64_t ready = 0;       // as in the lane's row
    uint64_t ready_from = 0;  // the same
    size_t offset = 0;
  };
  struct Row {
    uint64_t sequence = 0;
    std::string_view value;
  };

  explicit LaneHeads(Ledger* ledger) : ledger_(ledger) {}

  // `others`: how many ready tasks the lane has without this one.
  void Add(uint32_t lane, Row row, uint64_t others);
  void Remove(uint32_t lane, uint64_t sequence);
  // The next row, valid until the next call. `expected`: how many rows the caller is likely to read from here on.
  std::optional<Row> Next(Cursor* cursor, size_t expected);
  // Forgets all rows if they take too much memory, or have long kept others out.
  void Trim();

 private:
  // The first rows of a lane, without a gap.
  struct Head {
    std::string rows;  // sequence and value of each, from `begin` on
    size_t begin = 0;
    uint64_t count = 0;
    uint64_t last = 0;  // the highest sequence
  };
  using Heads = absl::flat_hash_map<uint32_t, Head>;

  bool is_full() const;
  Head& HeadOf(uint32_t lane);
  void Append(Row row, Head* head);
  void Forget(Heads::iterator head);

  Ledger* ledger_;
  Heads heads_;  // never iterate over it: its order differs between nodes
  size_t bytes_ = 0;
  uint64_t cramped_reads_ = 0;
  std::string key_;
  std::string end_key_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_LANE_HEADS_H_
