// Checks that faults don't stop a cluster with a working majority.
//
// A majority works while each of its nodes runs, still has every committed entry it once had, can write to its disk,
// and has links to the others in both directions. When a client sends a write to one of these nodes, an entry must be
// committed within kProgressWithin, as long as the majority keeps working. What happens to the other nodes and to that
// call does not matter. It must have a quorum of the newest voters that one of its nodes knows, and of each later
// configuration that is chosen or in doubt.
//
// Without faults, a dequeue must also not wait while its queue has a task for it, as when a group has opened.
#ifndef FILA_TESTS_SIMULATION_ACTORS_PROGRESS_H_
#define FILA_TESTS_SIMULATION_ACTORS_PROGRESS_H_

#include <map>
#include <optional>
#include <vector>

#include "tests/simulation/actors/clients.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// In heartbeat timeouts, which differ between worlds. Where messages are sometimes slow, two of those may come on top.
inline constexpr int kProgressWithin = 12;

// Watches from Start to Stop, while clients make calls. Throws Violation("progress"). Not thread-safe.
class Progress {
 public:
  Progress(World* world, const Clients* clients);

  void Start();
  void Stop() { watching_ = false; }
  // The longest time that a working majority took to commit an entry.
  Micros longest() const { return longest_; }

 private:
  using NodeSet = uint32_t;  // bit 0 is node 1

  struct Majority {
    NodeSet nodes = 0;
    bool works = false;
    std::optional<Micros> asked_at;  // the first write since the newest commit, and since the majority works
  };

  void CheckLater();
  void Check();
  void FindWorkingMajorities();
  bool HasQuorums(NodeSet nodes) const;
  void NoteCalls();
  // The nodes that have staged a later entry than ever before, if links lose and reorder messages. A node takes the
  // parts of a SYNC only in order, so such links let about one through per round, however many there are.
  NodeSet FindCatchingUp();
  void CheckDequeues();

  World* world_;
  const Clients* clients_;
  size_t calls_seen_ = 0;
  std::vector<Majority> majorities_;   // every set of nodes, because any can become one
  std::map<NodeId, uint64_t> lives_;   // at the last check; a restart can fit between two
  std::map<NodeId, LogIndex> staged_;  // the most so far
  bool all_work_ = false;
  bool watching_ = false;
  LogIndex committed_ = 0;
  LogIndex voters_ = 0;  // the newest CONFIG that a disk has as committed
  Micros longest_ = 0;
  uint64_t writes_ = 0;                  // that were done, each begun after the one before had ended
  ptrdiff_t next_write_from_ = 0;        // in the history
  std::map<Ticket, uint64_t> unserved_;  // open dequeues, and since which write each could have had a task
  uint64_t reigns_ = 0;                  // at the last check
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_PROGRESS_H_
