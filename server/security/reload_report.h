// Which of a node's files it has failed to reload, for the status and the metrics.
#ifndef FILA_SERVER_SECURITY_RELOAD_REPORT_H_
#define FILA_SERVER_SECURITY_RELOAD_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"

namespace fila::security {

// Files that are replaced one after the other don't match for a moment. So a failure counts from this try in a row on.
inline constexpr int kReloadTriesMin = 3;
// Problems travel in every heartbeat.
inline constexpr size_t kReloadProblemBytesMax = 300;

// Thread-safe.
class ReloadReport {
 public:
  // The result of one try. `problem` is empty if the file is in use.
  void Note(const std::string& setting, absl::string_view problem);

  // In ASCII, without repeats.
  std::vector<std::string> problems() const;
  // For each setting, 1 if it has a problem, else 0.
  std::vector<std::pair<std::string, uint64_t>> failed() const;

 private:
  struct Failure {
    int tries = 0;  // at most kReloadTriesMin
    std::string problem;
  };

  mutable std::mutex mutex_;
  std::map<std::string, Failure> by_setting_;  // guarded by mutex_
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_RELOAD_REPORT_H_
