// Rule "Sending callers away": how long calls wait for a leader. After that, a node that can't serve ends the calls of
// its clients, so that they try another node. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_LEADER_WAIT_H_
#define FILA_SERVER_REPLICA_CALLS_LEADER_WAIT_H_

#include <optional>

#include "absl/time/time.h"
#include "server/replica/calls/call_context.h"
#include "server/replica/calls/responder.h"

namespace fila::replica {

// Not thread-safe.
class LeaderWait {
 public:
  LeaderWait(CallContext* context, Responder* responder) : context_(*context), responder_(*responder) {}

  // For a call that is not in the table yet. Returns why it must end at once, if it must.
  std::optional<CallEnd> OnArrival(Call& call) const;
  // Ends the calls that have waited long enough.
  void Run();

  // kNoLeader or kSetAside while callers are sent away.
  std::optional<CallEnd> sends_away() const { return sends_away_; }

 private:
  absl::Duration Patience() const;

  CallContext& context_;
  Responder& responder_;
  std::optional<absl::Time> leaderless_since_;
  std::optional<CallEnd> sends_away_;
  absl::Time check_at_;  // when to look again for calls that have waited long enough
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_LEADER_WAIT_H_
