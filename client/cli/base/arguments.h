// Checks and parses the arguments of commands.
//
// The functions named ...Problem return what is wrong with an argument, as words that follow its flag, or an empty
// string. They apply the nodes' own rules before anything is sent. Limits that depend on a node's flags, such as the
// size of a payload, are left to the nodes.
#ifndef FILA_CLIENT_CLI_BASE_ARGUMENTS_H_
#define FILA_CLIENT_CLI_BASE_ARGUMENTS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/text/quoted.h"
#include "fila/security.h"

namespace fila::cli {

// For the value of --queue, which must not be empty. Without the flag, the queue is "default".
std::string QueueProblem(const std::string& text);
std::string SetProblem(const std::string& text);
std::string TaskIdProblem(const std::string& text);
std::string WorkerIdProblem(const std::string& text);
// The same for names that choose something, so they must not be empty.
std::string NameProblem(const std::string& text);
// A file that exists, or "-".
std::string FileProblem(const std::string& text);
std::string CommandProblem(const std::string& text);
std::string ChoiceProblem(const std::string& text, const std::vector<std::string>& words);
// "name=value".
std::string HeaderProblem(const std::string& text);
std::pair<std::string, std::string> SplitHeader(const std::string& text);

// Appends the servers of a list to `to`, or returns the problem.
std::string AddServers(const std::string& text, std::vector<std::string>& to);

// These read as common/text/values.h does, and check the range.
absl::StatusOr<uint64_t> NumberIn(const std::string& text, uint64_t least, uint64_t most);
absl::StatusOr<uint64_t> SizeUpTo(const std::string& text, uint64_t most);
absl::StatusOr<double> RateIn(const std::string& text, double least, double most);
absl::StatusOr<absl::Duration> DurationIn(const std::string& text, absl::Duration least, absl::Duration most);
// The time when a task becomes ready.
absl::StatusOr<absl::Time> MomentNear(const std::string& text, absl::Time now);

// Stores the value that was read from `text`, or returns the problem.
template <typename Value, typename To>
std::string Store(const std::string& text, const absl::StatusOr<Value>& read, To& to) {
  if (!read.ok()) return Quoted(text) + " " + std::string(read.status().message());
  to = static_cast<To>(*read);
  return "";
}

// The longest delay of a task.
inline constexpr absl::Duration kScheduleMax = absl::Hours(24 * 366);
inline constexpr absl::Duration kWeek = absl::Hours(24 * 7);

// Returns the value of an environment variable, empty if it is not set.
std::string EnvironmentVariable(const char* variable);
// Takes files that are not given from the environment. Returns null if there are none: no TLS and no token.
absl::StatusOr<std::shared_ptr<const client::Security>> OpenSecurity(client::SecurityFiles files);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_ARGUMENTS_H_
