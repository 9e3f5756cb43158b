#include "client/cli/cluster/status_health.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/cli/base/output.h"

namespace fila::cli {
namespace {

constexpr size_t kHealthColumns = 80;

// The table of nodes is followed by these, in the nodes' own words and with the steps to take.
bool IsShownWithNodes(const v1::HealthProblem& problem) {
  constexpr std::string_view kKinds[] = {"set_aside", "node_condition", "cluster_warning",
                                         "joining",   "removed",        "absent"};
  return std::ranges::count(kKinds, problem.kind()) > 0;
}

std::string WhyHealthIsUnknown(const absl::Status& status) {
  if (absl::IsPermissionDenied(status)) return "that needs the permission monitor for all queues";
  return Escape(std::string(status.message()));
}

void AddDetail(const std::string& text, std::vector<Graded>* lines) {
  const size_t first = lines->size();
  for (const absl::string_view word : absl::StrSplit(text, ' ', absl::SkipEmpty())) {
    if (lines->size() == first || lines->back().text.size() + word.size() >= kHealthColumns) lines->push_back({"   "});
    absl::StrAppend(&lines->back().text, " ", word);
  }
}

std::string QuotedIfNeeded(const std::string& word) {
  const auto is_plain = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; };
  return std::ranges::all_of(word, is_plain) ? word : ShellWord(word);
}

void AddProblemLines(const v1::HealthProblem& problem, std::vector<Graded>* lines) {
  const bool note = problem.level() == v1::HEALTH_LEVEL_NOTE;
  lines->push_back({absl::StrCat(note ? "  note: " : "  ", Escape(problem.title())), problem.level()});
  if (!note) AddDetail(Escape(problem.text()), lines);
  if (!note && problem.queues_size() > 1) {
    std::string others = "Also:";
    for (int i = 1; i < problem.queues_size(); ++i) {
      const v1::AffectedQueue& queue = problem.queues(i);
      absl::StrAppend(&others, i > 1 ? ", " : " ", queue.queue());
      if (!queue.group().empty()) absl::StrAppend(&others, " (group \"", queue.group(), "\")");
    }
    const int64_t unnamed = int64_t{problem.total_queues()} - problem.queues_size();
    if (unnamed > 0) absl::StrAppend(&others, " and ", unnamed, " more");
    AddDetail(Escape(others), lines);
  }
  if (problem.command().empty()) return;
  lines->push_back({"    try: fila"});
  for (const std::string& word : problem.command()) absl::StrAppend(&lines->back().text, " ", QuotedIfNeeded(word));
}

}  // namespace

std::vector<Graded> HealthLines(const absl::StatusOr<v1::GetHealthResponse>& health) {
  if (!health.ok()) return {{"health: unknown; " + WhyHealthIsUnknown(health.status())}};
  const char* verdict = health->level() == v1::HEALTH_LEVEL_CRITICAL ? "critical" : "needs attention";
  if (health->level() == v1::HEALTH_LEVEL_GOOD) verdict = "everything is all right";
  std::vector<Graded> lines = {{absl::StrCat("health: ", verdict), health->level()}};
  bool referred = false;
  for (const v1::HealthProblem& problem : health->problems()) {
    if (!IsShownWithNodes(problem)) {
      AddProblemLines(problem, &lines);
    } else if (problem.level() != v1::HEALTH_LEVEL_NOTE && !referred) {
      lines.push_back({"  The nodes report a problem; see below", problem.level()});
      referred = true;
    }
  }
  return lines;
}

std::vector<Graded> TroubledQueues(const absl::StatusOr<v1::GetHealthResponse>& health) {
  std::vector<Graded> names;
  if (!health.ok()) return names;
  for (const v1::HealthProblem& problem : health->problems()) {
    if (problem.level() == v1::HEALTH_LEVEL_NOTE) continue;
    for (const v1::AffectedQueue& queue : problem.queues()) {
      if (std::ranges::count(names, queue.queue(), &Graded::text) == 0)
        names.push_back({queue.queue(), problem.level()});
    }
  }
  return names;
}

}  // namespace fila::cli
