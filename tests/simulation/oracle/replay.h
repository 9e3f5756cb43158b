// Shows the task state in the middle of a committed entry. The rules leave a few things open, such as when a purged
// member counts. QueueOracle looks those up here, and checks only that they are allowed.
#ifndef FILA_TESTS_SIMULATION_ORACLE_REPLAY_H_
#define FILA_TESTS_SIMULATION_ORACLE_REPLAY_H_

#include <vector>

#include "server/common/consensus/log_entry.h"
#include "server/queue/rows/map_table.h"

namespace fila::sim {

// Applies entries only when it is asked, which is rare. Not thread-safe.
class Replay {
 public:
  // Gets each committed entry once, in order.
  void Add(const Entry& entry) { unapplied_.push_back(entry); }
  // The task state after the due rows and the first `commands` commands of the newest entry, which must be a batch.
  queue::MapTable After(int commands);

 private:
  queue::MapTable table_;
  std::vector<Entry> unapplied_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ORACLE_REPLAY_H_
