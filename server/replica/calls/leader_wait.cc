#include "server/replica/calls/leader_wait.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace fila::replica {

// An ordinary election must fail no call, also with long timeouts.
absl::Duration LeaderWait::Patience() const {
  const Options& options = context_.options();
  return std::max(options.leader_patience, 4 * (options.heartbeat_timeout + options.election_timeout));
}

std::optional<CallEnd> LeaderWait::OnArrival(Call& call) const {
  // While a majority is down, no other node would serve its caller.
  if (leaderless_since_ && context_.protocol.QuorumSeemsDown()) call.stays = true;
  if (!sends_away_ || !call.is_local()) return std::nullopt;
  // With links to a quorum, a leader may be about to win, so a new call gets its own time to wait.
  const bool may_wait = sends_away_ != CallEnd::kSetAside && (call.stays || context_.protocol.QuorumConnected());
  return may_wait ? std::nullopt : sends_away_;
}

void LeaderWait::Run() {
  if (context_.UsableLeader() != kNoNode) {
    leaderless_since_.reset();
    sends_away_.reset();
    return;
  }
  const absl::Time now = context_.now();
  // While a majority is down, no other node would serve the callers, and closing a connection would fail all its calls.
  // So the patience starts when the majority is back, which leaves time for its election.
  if (!leaderless_since_ || context_.protocol.QuorumSeemsDown()) leaderless_since_ = now;
  const absl::Time long_ago = now - Patience();
  const bool set_aside = context_.standing().set_aside;
  if (!set_aside && *leaderless_since_ > long_ago) return sends_away_.reset();
  const CallEnd why = set_aside ? CallEnd::kSetAside : CallEnd::kNoLeader;
  const bool first = std::exchange(sends_away_, why) != why;
  if (!first && now < check_at_) return;
  check_at_ = now + context_.options().heartbeat_interval;
  std::vector<Call*> ended;
  context_.calls.ForEach([&](Call& call) {
    if (!call.is_local() || call.cancelled || (call.stays && !set_aside)) return;
    if (first || call.arrived_at <= long_ago) ended.push_back(&call);
  });
  if (first) {
    context_.step.Trace(
        absl::StrCat("callers_sent_away calls=", ended.size(), " reason=", set_aside ? "set_aside" : "no_leader"));
  }
  for (Call* call : ended) {
    responder_.GiveUp(*call, call->may_be_logged && call->read() == nullptr ? CallEnd::kLeaderLost : why);
  }
}

}  // namespace fila::replica
