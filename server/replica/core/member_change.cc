#include "server/replica/core/member_change.h"

#include <algorithm>

#include "server/algorithms/quorum.h"

namespace fila::replica {
namespace {

using storage::v1::ConfigurationOutcome;
using storage::v1::ConfigurationStatus;

ConfigurationOutcome Verdict(ConfigurationStatus status) {
  ConfigurationOutcome outcome;
  outcome.set_status(status);
  return outcome;
}

// A refusal that names the nodes that are `at_fault`.
ConfigurationOutcome Blame(ConfigurationStatus status, const std::vector<NodeFacts>& nodes,
                           bool (*at_fault)(const NodeFacts&)) {
  ConfigurationOutcome outcome = Verdict(status);
  for (const NodeFacts& node : nodes) {
    if (at_fault(node)) outcome.add_nodes(ToInt(node.id));
  }
  return outcome;
}

bool IsStranger(const NodeFacts& node) { return node.linked && !node.acquainted; }
bool IsOutOfOrder(const NodeFacts& node) { return !node.linked || !node.counts || !node.keeps_up; }

ConfigurationOutcome JudgeNewVoters(const std::vector<NodeFacts>& voters) {
  const size_t working = voters.size() - static_cast<size_t>(std::ranges::count_if(voters, IsOutOfOrder));
  if (working >= Majority(voters.size())) return Verdict(storage::v1::CONFIGURATION_STATUS_POSSIBLE);
  return Blame(storage::v1::CONFIGURATION_STATUS_NO_MAJORITY, voters, IsOutOfOrder);
}

}  // namespace

ConfigurationOutcome JudgeAddition(const std::vector<NodeFacts>& voters, const NodeFacts& node) {
  if (node.set_aside) return Verdict(storage::v1::CONFIGURATION_STATUS_SET_ASIDE);
  if (std::ranges::count(voters, node.id, &NodeFacts::id) > 0) {
    return Verdict(node.linked && !node.counts ? storage::v1::CONFIGURATION_STATUS_WIPED
                                               : storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER);
  }
  if (!node.listed) return Verdict(storage::v1::CONFIGURATION_STATUS_NO_SUCH_NODE);
  if (!node.linked) return Verdict(storage::v1::CONFIGURATION_STATUS_NOT_REACHABLE);
  if (std::ranges::any_of(voters, IsStranger)) {
    return Blame(storage::v1::CONFIGURATION_STATUS_NOT_LISTED, voters, IsStranger);
  }
  if (!node.ready) return Verdict(storage::v1::CONFIGURATION_STATUS_NOT_READY);
  std::vector<NodeFacts> after = voters;
  after.emplace_back(node).counts = true;
  return JudgeNewVoters(after);
}

ConfigurationOutcome JudgeRemoval(const std::vector<NodeFacts>& voters, const NodeFacts& node) {
  std::vector<NodeFacts> after = voters;
  std::erase_if(after, [&node](const NodeFacts& voter) { return voter.id == node.id; });
  if (after.size() == voters.size()) return Verdict(storage::v1::CONFIGURATION_STATUS_NOT_MEMBER);
  if (after.empty()) return Verdict(storage::v1::CONFIGURATION_STATUS_LAST_VOTER);
  return JudgeNewVoters(after);
}

}  // namespace fila::replica
