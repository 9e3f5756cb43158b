// Rule 19: a node that can't serve ends the calls of its clients, so that they try another node.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/calls/client_calls.h"

namespace fila::replica {

// An ordinary election must fail no call, also with long timeouts.
absl::Duration ClientCalls::LeaderPatience() const {
  return std::max(options_.leader_patience, 4 * (options_.heartbeat_timeout + options_.election_timeout));
}

// With links to a quorum, a leader may be about to win, so a new call gets its own time to wait.
bool ClientCalls::SendsAwayAtOnce(const Call& call) const {
  if (!sends_away_ || call.origin != kNoNode) return false;
  return sends_away_ == CallEnd::kSetAside || !(call.stays || protocol_.QuorumConnected());
}

void ClientCalls::SendCallersAway() {
  if (UsableLeader() != kNoNode) {
    leaderless_since_.reset();
    sends_away_.reset();
    return;
  }
  // While a majority is down, no other node would serve the callers, and closing a connection would fail all its calls.
  // So the patience starts when the majority is back, which leaves time for its election.
  if (!leaderless_since_ || protocol_.QuorumSeemsDown()) leaderless_since_ = now_.monotonic;
  const absl::Time long_ago = now_.monotonic - LeaderPatience();
  const bool set_aside = protocol_.standing().set_aside;
  if (!set_aside && *leaderless_since_ > long_ago) return sends_away_.reset();
  const CallEnd why = set_aside ? CallEnd::kSetAside : CallEnd::kNoLeader;
  const bool first = std::exchange(sends_away_, why) != why;
  if (!first && now_.monotonic < send_away_at_) return;
  send_away_at_ = now_.monotonic + options_.heartbeat_interval;
  std::vector<Call*> ended;
  calls_.ForEach([&](Call& call) {
    if (call.origin != kNoNode || call.cancelled || (call.stays && !set_aside)) return;
    if (first || call.arrived_at <= long_ago) ended.push_back(&call);
  });
  if (first) {
    Trace(absl::StrCat("callers_sent_away calls=", ended.size(), " reason=", set_aside ? "set_aside" : "no_leader"));
  }
  for (Call* call : ended) GiveUp(*call, call->may_be_logged && !call->read() ? CallEnd::kLeaderLost : why);
}

}  // namespace fila::replica
