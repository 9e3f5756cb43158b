// The CONFIG entries of one node's log. voters.h says which of them counts. Pure; not thread-safe.
#ifndef FILA_SERVER_REPLICA_LOG_CONFIGURATIONS_H_
#define FILA_SERVER_REPLICA_LOG_CONFIGURATIONS_H_

#include <vector>

#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"

namespace fila::replica {

class Configurations {
 public:
  // `base` is the newest applied configuration: the formation, or what the state machine has stored.
  explicit Configurations(Configuration base) : stack_{std::move(base)} {}

  // An entry was appended to the log. Ignores everything but configurations. If the entry has no body, the members are
  // unknown until OnRepair.
  void OnAppend(const Entry& entry);
  // The log was cut off after `last`.
  void OnTruncate(LogIndex last);
  // The body of a damaged entry is readable again.
  void OnRepair(const Entry& entry);
  // A copied task state has applied this one. It becomes the base, because a node that has lost its own state knows
  // nothing of those between the formation and the beginning of its journal.
  void OnCopiedState(Configuration applied);

  const Configuration& newest() const { return stack_.back(); }
  // The newest configuration that is committed, if the log is up to `commit`. One that has a successor always is
  // (rule 20). It has no members if its entry is damaged, or if it is in a task state that can't be opened.
  const Configuration& Committed(LogIndex commit) const;
  // The index of the newest configuration that adds, removes or replaces the node. If that is no longer known, the
  // index of the oldest one that is.
  LogIndex LastChangeOf(NodeId id) const;

 private:
  std::vector<Configuration> stack_;  // by index; the oldest are dropped
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_CONFIGURATIONS_H_
