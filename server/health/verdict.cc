#include "server/health/verdict.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/health/words.h"

namespace fila::health {
namespace {

v1::HealthProblem Incomplete(uint32_t self, const Findings* findings) {
  v1::HealthProblem problem;
  problem.set_kind("incomplete");
  problem.set_level(v1::HEALTH_LEVEL_WARNING);
  if (findings == nullptr) {
    problem.set_title("The queues were not checked");
    problem.set_text(absl::StrCat("What node ", self, " knows about them may be out of date."));
  } else if (findings->unreadable) {
    problem.set_title("Some queues or schedules can't be read");
    problem.set_text(absl::StrCat("The log of node ", self, " says why."));
  } else if (!findings->cut_short) {
    problem.set_level(v1::HEALTH_LEVEL_NOTE);
    problem.set_title("Retries are not counted yet");
    problem.set_text("That begins with the first write after the last node's upgrade.");
    problem.add_command("failure");
    problem.add_command("list");
  } else {
    problem.set_level(v1::HEALTH_LEVEL_NOTE);
    problem.set_title(absl::StrCat("Only the first ", Counted(findings->queues, "queue"), " and ",
                                   Counted(findings->schedules, "schedule"), " were checked"));
  }
  return problem;
}

}  // namespace

v1::GetHealthResponse Verdict(const NodeFacts& nodes, const Findings* findings, const ShowsGroups& shows_groups) {
  v1::GetHealthResponse verdict;
  std::vector<v1::HealthProblem> problems = JudgeNodes(nodes);
  if (findings != nullptr) {
    std::ranges::move(findings->Problems(kQueuesNamedMax, shows_groups), std::back_inserter(problems));
    verdict.set_queues(findings->queues);
  }
  verdict.set_incomplete(findings == nullptr || findings->unreadable || findings->cut_short || findings->uncounted);
  if (verdict.incomplete()) problems.push_back(Incomplete(nodes.status.node_id(), findings));
  std::ranges::stable_sort(problems, std::greater(), &v1::HealthProblem::level);
  const bool good = problems.empty() || problems.front().level() == v1::HEALTH_LEVEL_NOTE;
  verdict.set_level(good ? v1::HEALTH_LEVEL_GOOD : problems.front().level());
  for (v1::HealthProblem& problem : problems) *verdict.add_problems() = std::move(problem);
  return verdict;
}

}  // namespace fila::health
