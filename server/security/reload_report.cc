#include "server/security/reload_report.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"

namespace fila::security {

void ReloadReport::Note(const std::string& setting, absl::string_view problem) {
  const std::lock_guard lock(mutex_);
  Failure& failure = by_setting_[setting];
  failure.tries = problem.empty() ? 0 : std::min(failure.tries + 1, kReloadTriesMin);
  failure.problem = std::string(problem.substr(0, kReloadProblemBytesMax));
  // A path need not be UTF-8, and peers could not parse a heartbeat with such a text.
  std::ranges::replace_if(
      failure.problem, [](unsigned char c) { return !absl::ascii_isprint(c); }, '?');
}

std::vector<std::string> ReloadReport::problems() const {
  const std::lock_guard lock(mutex_);
  std::set<std::string> problems;
  for (const auto& [setting, failure] : by_setting_) {
    if (failure.tries == kReloadTriesMin) problems.insert(failure.problem);
  }
  return {problems.begin(), problems.end()};
}

std::vector<std::pair<std::string, uint64_t>> ReloadReport::failed() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::pair<std::string, uint64_t>> failed;
  failed.reserve(by_setting_.size());
  for (const auto& [setting, failure] : by_setting_)
    failed.emplace_back(setting, failure.tries == kReloadTriesMin ? 1 : 0);
  return failed;
}

}  // namespace fila::security
