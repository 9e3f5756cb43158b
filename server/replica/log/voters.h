// Rule 20: who votes, as far as one node knows. That is the newest configuration that it knows to be committed, which
// may have come from its log or from another node. Pure; not thread-safe.
#ifndef FILA_SERVER_REPLICA_LOG_VOTERS_H_
#define FILA_SERVER_REPLICA_LOG_VOTERS_H_

#include <cstddef>
#include <vector>

#include "server/algorithms/quorum.h"
#include "server/common/consensus/configuration.h"
#include "server/replica/log/log.h"

namespace fila::replica {

// Invariant: the index of committed() never falls.
class Voters {
 public:
  // `log` must outlive this object.
  explicit Voters(const Log* log) : log_(log) {}

  // Takes a committed configuration if it is readable, and newer than the known one. Returns whether it did.
  bool Learn(const Configuration& committed);

  // No members while the node is blank.
  const Configuration& committed() const { return committed_; }
  size_t size() const { return committed_.members.size(); }
  size_t quorum() const { return Majority(size()); }
  bool HasId(NodeId id) const { return committed_.HasId(id); }

  // Whether the log has the entry of committed(), or had it before it was applied.
  bool InLog() const;
  // The configuration that follows committed() in the log, and is in doubt; null if there is none.
  const Configuration* pending() const;
  // Whether the node, with this disk, is a voter or is about to become one.
  bool IsMember(NodeId id, Incarnation disk) const;
  // Whether the node is a voter, but with another disk than this one.
  bool IsWiped(NodeId id, Incarnation disk) const { return HasId(id) && !IsMember(id, disk); }
  // Whether the disk counts in quorums: it is a voter, and pending() does not replace it (rule 14).
  bool Counts(Member member) const;
  // The disks that count. None if pending() can't be read, because it may replace any of them.
  std::vector<Member> Counting() const;

 private:
  const Log* log_;
  Configuration committed_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_VOTERS_H_
