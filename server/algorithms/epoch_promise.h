// Promises for an epoch: Lamport, "The Part-Time Parliament", 1998 (phase 1); Liskov & Cowling, "Viewstamped
// Replication Revisited", 2012 (view change). Once a majority has promised an epoch, no leader of a lower one can
// commit anything. What a lower epoch did commit is in the log of at least one node of that majority.
//
// Damaged entries follow Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018.
#ifndef FILA_SERVER_ALGORITHMS_EPOCH_PROMISE_H_
#define FILA_SERVER_ALGORITHMS_EPOCH_PROMISE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/cluster/ids.h"

namespace fila {

// The identity of an entry in a promised log, and whether its body is damaged there.
struct PromisedIdentity {
  uint64_t hash = 0;  // of the log up to and including the entry
  bool faulty = false;
};

// What a promise says about its sender's log.
struct PromisedLog {
  Epoch accepted;
  LogIndex last_index = 0;
  LogIndex commit = 0;
  uint64_t commit_hash = 0;             // of that entry, and so of all before it; 0: unknown
  std::vector<PromisedIdentity> above;  // of entries commit + 1 to last_index
};

// The nominee's side: collects the promises for one epoch, and decides which log to adopt. Not thread-safe.
class EpochPromise {
 public:
  EpochPromise(Epoch epoch, size_t nodes, size_t quorum) : epoch_(epoch), nodes_(nodes), quorum_(quorum) {}

  Epoch epoch() const { return epoch_; }
  // The nominee has learned of other voters (rule 20).
  void Resize(size_t nodes, size_t quorum) {
    nodes_ = nodes;
    quorum_ = quorum;
  }

  // Adds a page of a promise. Pages may come in any order, and repeatedly.
  void AddPage(NodeId from, PromisedLog page, uint32_t page_number, uint32_t pages);
  // The node's promise does not count, or no longer does.
  void Remove(NodeId from);
  bool HasQuorum() const { return logs_.size() >= quorum_; }
  // Whether there is a quorum without any one of the promises, or all nodes have promised.
  bool HasOneToSpare() const { return logs_.size() > quorum_ || logs_.size() == nodes_; }
  bool Has(NodeId id) const { return logs_.count(id) != 0; }

  // Rule 6: the node whose log must be adopted, because it has the highest (accepted, last index). Prefers `self` if
  // that is equally good. Needs a quorum.
  NodeId Best(NodeId self) const;
  const PromisedLog& Log(NodeId id) const { return logs_.at(id); }

  // The nodes that have entry `index` of `best`'s log, with a readable body.
  std::vector<NodeId> SourcesOf(LogIndex index, NodeId best) const;
  bool CanGive(NodeId source, LogIndex index, NodeId best) const {
    return Has(source) && HoldingOf(source, index, best) == Holding::kReadable;
  }
  // The last entry of `best`'s log that `source` can give without a gap, from `index` on. What it has after that may
  // belong to another history.
  LogIndex SharedThrough(NodeId source, LogIndex index, NodeId best) const;
  // False if `best` has an entry with another hash at `index`.
  bool MayBe(LogIndex index, uint64_t hash, NodeId best) const;
  // Whether entry `index` of `best`'s log, whose body no promising node can read, was certainly never committed because
  // a majority never had it. Also true once every node has promised. Then either power failed while the nodes were
  // writing the entry, or a majority lost what it had synced, which the protocol can't survive.
  bool NeverCommitted(LogIndex index, NodeId best) const;

 private:
  enum class Holding { kNever, kFaulty, kReadable };
  Holding HoldingOf(NodeId id, LogIndex index, NodeId best) const;
  // Null if the index is committed in `log`, or past its end.
  static const PromisedIdentity* IdentityAt(const PromisedLog& log, LogIndex index);

  struct Pages {
    PromisedLog log;
    std::map<uint32_t, std::vector<PromisedIdentity>> received;
  };

  Epoch epoch_;
  size_t nodes_;
  size_t quorum_;
  std::map<NodeId, Pages> partial_;
  std::map<NodeId, PromisedLog> logs_;  // complete
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_EPOCH_PROMISE_H_
