// Collects the settings that `fila apply` leaves as they are although the file does not have them, and names them.
#ifndef FILA_CLIENT_CLI_SETTINGS_STAYING_H_
#define FILA_CLIENT_CLI_SETTINGS_STAYING_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/cli/base/command.h"
#include "client/cli/settings/keys.h"

namespace fila::cli {

class Staying {
 public:
  void Keys(const std::string& table, const std::vector<KeyDifference>& keys);
  // For a group or a schedule that has no table in the file.
  void Group(const std::string& table, const std::vector<KeyDifference>& keys);
  void Schedule(const v1::Schedule& schedule);
  // For the keys that no option resets.
  void History(const std::string& queue, const std::vector<KeyDifference>& keys);
  // `what`, such as "groups", could not be read.
  void Unchecked(const std::string& what, const absl::Status& why);

  void Write(Console& console) const;

 private:
  std::vector<std::string> resettable_;
  std::vector<std::string> others_;
  std::map<std::string, absl::Status> unchecked_;
  uint64_t groups_ = 0;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETTINGS_STAYING_H_
