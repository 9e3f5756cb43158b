// The Bully algorithm: Garcia-Molina, "Elections in a Distributed Computing System", IEEE ToC 1982.
//
// It nominates the highest id that is able to lead. That alone is not safe: only the promises of a majority make the
// nominee the one leader of an epoch (epoch_promise.h).
#ifndef FILA_SERVER_ALGORITHMS_BULLY_ELECTION_H_
#define FILA_SERVER_ALGORITHMS_BULLY_ELECTION_H_

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila {

// One node's part in elections. Not thread-safe.
class BullyElection {
 public:
  enum class Phase {
    kIdle,
    kAsking,   // sent ELECTION to higher ids; waits for an OK from an electable one
    kWaiting,  // a higher id has taken over; waits for it to lead
    kNominee,  // no higher id can lead, so this node should
  };

  explicit BullyElection(absl::Duration election_timeout) : timeout_(election_timeout) {}

  // Starts an election. `higher`: the higher ids that are not suspected. Returns those to send ELECTION to. Leaves out
  // nodes that recently said that they were electable, but then did not lead.
  std::vector<NodeId> Begin(absl::Time now, const std::vector<NodeId>& higher);
  // A higher id answered ELECTION.
  void OnOk(absl::Time now, NodeId from, bool electable);
  // A higher id is about to lead: it has asked for a promise or sent its log. Gives it time.
  void OnProgress(absl::Time now, NodeId from);
  // There is a leader.
  void OnLeader(NodeId leader);
  // Drops the current election.
  void Reset() { phase_ = Phase::kIdle; }
  // Updates the phase for the current time, and returns it.
  Phase Poll(absl::Time now);

  Phase phase() const { return phase_; }
  // When Poll will next change the phase; infinite if never.
  absl::Time deadline() const;

 private:
  struct Penalty {
    absl::Duration length;
    absl::Time until;
  };

  absl::Duration timeout_;
  Phase phase_ = Phase::kIdle;
  absl::Time deadline_ = absl::InfiniteFuture();
  std::set<NodeId> asked_;  // no answer yet
  NodeId waiting_for_ = kNoNode;
  std::map<NodeId, Penalty> penalty_;  // nodes that said they were electable, but then did not lead
};

}  // namespace fila

#endif  // FILA_SERVER_ALGORITHMS_BULLY_ELECTION_H_
