#include "server/health/node_rules.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/proto/proto_time.h"
#include "server/health/words.h"

namespace fila::health {
namespace {

using Ids = std::vector<uint32_t>;
using ProblemList = std::vector<v1::HealthProblem>;
using ClusterStatus = v1::GetClusterStatusResponse;

constexpr double kDiskShareMin = 0.1;
constexpr v1::HealthLevel kWarning = v1::HEALTH_LEVEL_WARNING;
constexpr v1::HealthLevel kCritical = v1::HEALTH_LEVEL_CRITICAL;

v1::HealthProblem OfNodes(const char* kind, v1::HealthLevel level, const Ids& ids, std::string title,
                          std::string text = "") {
  v1::HealthProblem problem;
  problem.set_kind(kind);
  problem.set_level(level);
  problem.set_title(std::move(title));
  problem.set_text(std::move(text));
  problem.mutable_node_ids()->Add(ids.begin(), ids.end());
  return problem;
}

// The nodes write "what is wrong: details".
v1::HealthProblem FromWarning(const char* kind, v1::HealthLevel level, const Ids& ids, std::string warning) {
  std::erase(warning, '`');
  std::pair<std::string, std::string> parts = absl::StrSplit(warning, absl::MaxSplits(": ", 1));
  for (std::string* part : {&parts.first, &parts.second}) {
    if (!part->empty()) part->front() = absl::ascii_toupper(static_cast<unsigned char>(part->front()));
  }
  if (!parts.second.empty() && !parts.second.ends_with('.')) parts.second += '.';
  return OfNodes(kind, level, ids, parts.first, parts.second);
}

// "Nodes 1 and 2 are down"
std::string NodesAre(const Ids& ids, const char* state) {
  if (ids.size() == 1) return absl::StrCat("Node ", ids[0], " is ", state);
  return absl::StrCat("Nodes ", absl::StrJoin(ids.begin(), ids.end() - 1, ", "), " and ", ids.back(), " are ", state);
}

bool IsSetAside(const v1::Member& node) { return node.data_verdict() == v1::DATA_VERDICT_SET_ASIDE; }
int QuorumOf(const ClusterStatus& status) { return status.members_size() / 2 + 1; }

v1::HealthProblem SetAside(const v1::Member& node, v1::HealthLevel level) {
  return FromWarning("set_aside", level, {node.node_id()},
                     absl::StrCat("node ", node.node_id(), " is ", IsSetAside(node) ? node.condition() : "set aside"));
}

std::string WhatCallsWaitFor(const ClusterStatus& status) {
  const auto may_vote = [](const v1::Member& node) {
    return node.data_verdict() != v1::DATA_VERDICT_WIPED && node.data_verdict() != v1::DATA_VERDICT_OLDER_COPY;
  };
  if (std::ranges::count_if(status.members(), may_vote) < QuorumOf(status)) {
    return "Too few nodes can vote, so calls wait for an operator.";
  }
  const auto connected = std::ranges::count_if(status.members(), &v1::Member::reachable);
  if (status.cluster_id().empty() && connected < status.members_size()) {
    return absl::StrCat("This node belongs to no cluster yet. A new one needs all ", status.members_size(), " nodes.");
  }
  if (connected >= QuorumOf(status)) return "Calls wait while the nodes elect a leader.";
  return absl::StrCat("Calls wait until ", QuorumOf(status), " of the ", status.members_size(),
                      " nodes are connected.");
}

void AddDown(const NodeFacts& facts, ProblemList* problems) {
  const ClusterStatus& status = facts.status;
  Ids down;
  std::vector<std::string> sentences;
  int spare = -QuorumOf(status);
  for (const v1::Member& node : status.members()) {
    if (node.reachable() && node.unfit().empty() && node.condition().empty()) ++spare;
    if (node.reachable() || IsSetAside(node)) continue;
    down.push_back(node.node_id());
    if (!node.has_down_since()) continue;
    sentences.push_back(absl::StrCat("Node ", node.node_id(), " has not answered for ",
                                     node.down_since_start() ? "at least " : "",
                                     Lasting(facts.now - FromProto(node.down_since())), "."));
  }
  if (down.empty()) return;
  const bool led = status.leader_id() != 0;
  if (led && spare > 0) {
    sentences.push_back(
        absl::StrCat("The others go on, and can lose ", Counted(static_cast<uint64_t>(spare), "more node"), "."));
  } else if (led) {
    sentences.emplace_back("The others go on. If one more fails, tasks wait until it is back.");
  }
  problems->push_back(
      OfNodes("node_down", led ? kWarning : kCritical, down, NodesAre(down, "down"), absl::StrJoin(sentences, " ")));
}

void AddCondition(const NodeFacts& facts, const v1::Member& node, ProblemList* problems) {
  const uint32_t id = node.node_id();
  const bool votes = node.membership() == v1::MEMBERSHIP_VOTER || node.membership() == v1::MEMBERSHIP_UNSPECIFIED;
  if (IsSetAside(node)) {
    problems->push_back(SetAside(node, kWarning));
  } else if (!node.condition().empty()) {
    problems->push_back(OfNodes("node_condition", kWarning, {id}, absl::StrCat("Node ", id, ": ", node.condition())));
  } else if (!node.unfit().empty() && node.reachable() && votes) {
    problems->push_back(OfNodes("node_unfit", kWarning, {id}, absl::StrCat("Node ", id, " ", node.unfit())));
  } else if (node.standby() && !node.reachable()) {
    problems->push_back(OfNodes("standby_down", kWarning, {id}, absl::StrCat("Node ", id, ", the standby, is down"),
                                "A failover would lose what has changed since."));
  } else if (id == facts.status.node_id() && facts.disk_free_share < kDiskShareMin) {
    problems->push_back(OfNodes("disk_low", kWarning, {id}, absl::StrCat("The disk of node ", id, " is almost full")));
  }
}

// Nodes without a vote do no harm, but somebody has a step left to take.
void AddNonVoters(const ClusterStatus& status, v1::Membership membership, const char* kind, ProblemList* problems) {
  Ids ids;
  for (const v1::Member& node : status.non_voters()) {
    if (node.membership() == membership && !node.standby()) ids.push_back(node.node_id());
  }
  if (ids.empty()) return;
  v1::HealthProblem& note = problems->emplace_back(OfNodes(kind, v1::HEALTH_LEVEL_NOTE, ids, NodesAre(ids, kind)));
  const char* them = ids.size() == 1 ? "it" : "them";
  if (membership == v1::MEMBERSHIP_JOINING) {
    note.set_text(absl::StrCat("To let ", them, " vote, add ", them, " to the cluster."));
    note.add_command("cluster");
    note.add_command("add-member");
    for (const uint32_t id : ids) note.add_command(absl::StrCat(id));
  } else if (membership == v1::MEMBERSHIP_REMOVED) {
    note.set_text(absl::StrCat("You can stop ", them, "."));
  } else {
    note.set_text(
        absl::StrCat("The majority does not depend on ", them, ". Start ", them, ", or shorten the peers setting."));
  }
}

}  // namespace

std::vector<v1::HealthProblem> JudgeNodes(const NodeFacts& facts) {
  const ClusterStatus& status = facts.status;
  ProblemList problems;
  if (status.leader_id() == 0) {
    problems.push_back(OfNodes("no_leader", kCritical, {}, "No node leads", WhatCallsWaitFor(status)));
  }
  AddDown(facts, &problems);
  for (const auto* nodes : {&status.members(), &status.non_voters()}) {
    for (const v1::Member& node : *nodes) {
      // What this node says about the others is not about the real cluster.
      if (status.set_aside() && node.node_id() == status.node_id()) return {SetAside(node, kCritical)};
      AddCondition(facts, node, &problems);
    }
  }
  if (!status.restore_problem().empty()) {
    problems.push_back(OfNodes("node_condition", kWarning, {status.node_id()},
                               absl::StrCat("Node ", status.node_id(), ": ", status.restore_problem())));
  }
  for (const std::string& text : status.warnings())
    problems.push_back(FromWarning("cluster_warning", kWarning, {}, text));
  AddNonVoters(status, v1::MEMBERSHIP_JOINING, "joining", &problems);
  AddNonVoters(status, v1::MEMBERSHIP_REMOVED, "removed", &problems);
  AddNonVoters(status, v1::MEMBERSHIP_ABSENT, "absent", &problems);
  return problems;
}

}  // namespace fila::health
