// Logs each problem of a relay once for as long as it keeps occurring, and only a few at a time. Not thread-safe.
#ifndef FILA_CLIENT_CLI_OUTBOX_PROBLEM_LOG_H_
#define FILA_CLIENT_CLI_OUTBOX_PROBLEM_LOG_H_

#include <cstddef>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "client/cli/base/command.h"
#include "client/cli/outbox/database.h"

namespace fila::cli {

class ProblemLog {
 public:
  explicit ProblemLog(const Common& common) : common_(common) {}

  void Report(const std::string& problem, const std::string& line) {
    const absl::Time now = SinceBoot();
    std::erase_if(seen_, [now](const auto& seen) { return now - seen.second > kForgottenAfter; });
    if (!seen_.contains(problem) && seen_.size() >= kLoggedMax) return;
    if (seen_.insert_or_assign(problem, now).second) common_.log(line);
  }
  void Recover(const std::string& line) {
    if (any()) common_.log(line);
    seen_.clear();
  }
  bool any() const { return !seen_.empty(); }

 private:
  static constexpr absl::Duration kForgottenAfter = absl::Minutes(1);
  static constexpr size_t kLoggedMax = 10;

  const Common& common_;
  std::map<std::string, absl::Time> seen_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_PROBLEM_LOG_H_
