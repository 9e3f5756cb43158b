#include "client/cli/cluster/stop_verdict.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/cluster/nodes.h"
#include "common/cluster/fitness.h"
#include "common/text/plural.h"

namespace fila::cli {
namespace {

// What `report` says about node `id`.
const v1::Member& MemberIn(const SelfReport& report, uint32_t id) { return NodeIn(report.status, id); }

// Why the cluster can't rely on node `id`; empty if it can.
std::string ProblemOf(const StopQuestion& question, uint32_t id) {
  const auto found = question.reports.find(id);
  if (found == question.reports.end()) return "does not answer";
  const SelfReport& report = found->second;
  const auto own = question.reports.find(question.node);
  const v1::Member* leaving = own == question.reports.end() ? nullptr : &MemberIn(own->second, question.node);
  if (std::string why = WhyUnfit(MemberIn(report, id), question.index, leaving); !why.empty()) return why;
  if (report.status.leader_id() == 0) return "knows no leader";
  return report.ready ? "" : "is catching up, restoring or shutting down";
}

// The nodes of `fit` that work with `hub`, itself included. A relayed link may lead through the node that stops.
std::vector<uint32_t> NodesAround(const StopQuestion& question, const std::vector<uint32_t>& fit, uint32_t hub) {
  const SelfReport& report = question.reports.at(hub);
  std::vector<uint32_t> around;
  for (const uint32_t id : fit) {
    const v1::Member& link = MemberIn(report, id);
    const bool same_epoch = question.reports.at(id).status.epoch() == report.status.epoch();
    if (same_epoch && link.reachable() && link.relay_id() == 0) around.push_back(id);
  }
  return around;
}

// It takes half of the voters to tell. If fewer have lost a node, it may be serving without them.
bool IsDownAlready(const StopQuestion& question) {
  const auto reaches = [&](const auto& entry) { return MemberIn(entry.second, question.node).reachable(); };
  const auto answered = [&](uint32_t id) { return question.reports.contains(id); };
  return 2 * std::ranges::count_if(question.members, answered) >= std::ssize(question.members) &&
         std::none_of(question.reports.begin(), question.reports.end(), reaches);
}

}  // namespace

StopVerdict JudgeStop(const StopQuestion& question) {
  std::vector<uint32_t> fit;
  std::map<uint32_t, std::string> problems;
  for (const uint32_t id : question.members) {
    if (id == question.node) continue;
    problems[id] = ProblemOf(question, id);
    if (problems[id].empty()) fit.push_back(id);
  }
  StopVerdict verdict;
  for (const uint32_t hub : fit) {
    std::vector<uint32_t> around = NodesAround(question, fit, hub);
    if (around.size() > verdict.remaining.size()) verdict.remaining = std::move(around);
  }
  if (std::ranges::count(question.members, question.node) == 0) {
    return {.can_stop = true, .remaining = verdict.remaining, .reason = "it is not a voter"};
  }
  const bool down = IsDownAlready(question);
  verdict.can_stop = down || verdict.remaining.size() >= MajorityOf(question);
  verdict.reason = down ? "it is already down"
                        : absl::StrCat(verdict.remaining.size(), " of ", NumberOf(question.members.size(), "node"),
                                       " would go on, and a majority is ", MajorityOf(question));
  for (const auto& [id, problem] : problems) {
    if (std::count(verdict.remaining.begin(), verdict.remaining.end(), id) > 0) continue;
    absl::StrAppend(&verdict.reason, "; node ", id, ": ",
                    problem.empty() ? "has another leader than the rest, or no direct link to them" : problem);
  }
  return verdict;
}

}  // namespace fila::cli
