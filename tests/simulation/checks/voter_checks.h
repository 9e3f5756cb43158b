// The part of ProtocolChecks that follows who votes (rule 20, invariants 11 and 24). It shares no code with the
// replica's own counting. A broken invariant throws a Violation.
#ifndef FILA_TESTS_SIMULATION_CHECKS_VOTER_CHECKS_H_
#define FILA_TESTS_SIMULATION_CHECKS_VOTER_CHECKS_H_

#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "server/common/consensus/configuration.h"
#include "server/common/consensus/record.h"
#include "tests/simulation/checks/log_model.h"

namespace fila::sim {

inline size_t QuorumOf(const Configuration& voters) { return voters.members.size() / 2 + 1; }
// Whether `next` has another disk for the node of `member`.
inline bool Replaces(const Configuration& next, Member member) { return next.HasId(member.id) && !next.Has(member); }

// A CONFIG is *chosen* once both of its quorums have prepared it, and *decided* once a disk says so in its metadata.
// That of a sole voter is only chosen when it is decided.
class VoterChecks {
 public:
  void Formed(const std::vector<Member>& founders) { chosen_.front().members = founders; }
  // A leader appended `next` to a log whose newest configuration was `before`.
  void Proposed(const Configuration& before, const Configuration& next) const;
  // Both quorums have prepared the CONFIG of a sole voter.
  void AwaitsDecision(const Configuration& next) { undecided_.push_back(next); }
  bool MayDecide(NodeId node, const Configuration& next) const;
  // A repeat changes nothing.
  void Chosen(const Configuration& voters);
  // `durable` already contains the record.
  void BecameDurable(const Record& record, const LogModel& durable);
  // `leader` adopted a log with these configurations, when `promisers` had its epoch on their disks.
  void Elected(Member leader, Epoch epoch, const std::set<Member>& promisers, const std::vector<Configuration>& log);

  // Entry `index` is chosen for the first time, in `epoch`, by the disks that have `prepared` that much.
  void CheckOverlap(Epoch epoch, LogIndex index, const std::map<Member, LogIndex>& prepared);
  // The node takes `voters` for committed.
  void CheckChosen(NodeId node, const Configuration& voters) const;
  // The node acts as if all entries up to `index` were committed.
  void CheckDecided(NodeId node, LogIndex index) const;

  // By index. The first is the formation, which has no members until it is on a disk.
  const std::vector<Configuration>& chosen() const { return chosen_; }
  // Whether a chosen configuration at or after `index` has the disk.
  bool VotedSince(LogIndex index, Member member) const;

 private:
  std::vector<Configuration> chosen_{1};
  std::vector<Configuration> undecided_;
  LogIndex decided_ = 0;
  Epoch committing_;  // the highest epoch that has chosen an entry; no lower one can begin to serve
  std::map<Epoch, std::vector<Member>> electors_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_VOTER_CHECKS_H_
