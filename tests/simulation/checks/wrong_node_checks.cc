#include "tests/simulation/checks/wrong_node_checks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {

void WrongNodeChecks::Answered(const replica::PeerAnswered& answer) {
  if (std::ranges::count(answer.voters, node_) > 0) {
    claims_[answer.peer] = answer.voters;
    return;
  }
  claims_.erase(answer.peer);
  claimed_ = claimed_ && answer.silent;
}

void WrongNodeChecks::Stepped(const replica::View& view, const LogModel& written) {
  if (written.HashAt(commit_) != commit_hash_) {
    throw Violation("25 no node cuts off what it knows to be committed",
                    absl::StrCat("node ", ToInt(node_), " has lost entry ", commit_));
  }
  commit_ = std::max(commit_, std::min(view.commit, written.last_index()));
  commit_hash_ = written.HashAt(commit_);
}

void WrongNodeChecks::Drained(const replica::View& view) {
  for (const auto& [peer, voters] : claims_) {
    const auto answers = std::ranges::count_if(voters, [this](NodeId voter) { return claims_.contains(voter); });
    claimed_ = claimed_ || std::cmp_greater(2 * answers, voters.size());
  }
  if (!claimed_ || (view.set_aside && !view.serving && view.leader == kNoNode)) return;
  throw Violation("25 a node serves nothing once a majority of another cluster claims its id",
                  absl::StrCat("node ", ToInt(node_), " goes on in cluster ", view.cluster_id));
}

void WrongNodeChecks::IsSound(const replica::View& view, const LogModel& written) const {
  // A crash can lose the record that an image has not forked.
  if (!view.set_aside || written.metadata().may_have_forked) return;
  throw Violation("25 only a wrong node is set aside", absl::StrCat("node ", ToInt(node_), " has a sound disk"));
}

}  // namespace fila::sim
