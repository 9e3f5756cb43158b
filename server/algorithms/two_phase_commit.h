// Two-phase commit of log entries: Gray, "Notes on Data Base Operating Systems", 1978, with a majority instead of all
// (Gray & Lamport, "Consensus on Transaction Commit", TODS 2006). Phase one is PREPARE and PREPARE_OK. Phase two
// announces the commit index. A quorum of prepares is the decision, so there is no decision record that could be lost.
#ifndef FILA_SERVER_ALGORITHMS_TWO_PHASE_COMMIT_H_
#define FILA_SERVER_ALGORITHMS_TWO_PHASE_COMMIT_H_

#include <cstddef>
#include <map>
#include <vector>

#include "common/cluster/ids.h"
#include "server/common/consensus/configuration.h"

namespace fila {

// The coordinator's tally for one epoch. It notes every disk, because the voters can change. Not thread-safe.
// Invariant: a disk's prepared index never falls.
class TwoPhaseCommit {
 public:
  // `from` has all entries up to `last_index`, and has accepted this epoch (rule 11).
  void OnPrepared(Member from, LogIndex last_index);
  LogIndex PreparedBy(Member member) const;
  // The last entry that `quorum` of the `voters` have prepared.
  LogIndex Decided(const std::vector<Member>& voters, size_t quorum) const;
  // How many of the `voters` have `index` on disk.
  uint32_t PreparedCount(const std::vector<Member>& voters, LogIndex index) const;

 private:
  std::map<Member, LogIndex> prepared_;
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_TWO_PHASE_COMMIT_H_
