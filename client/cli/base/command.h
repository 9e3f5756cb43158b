// The commands of `fila`: what they share. Each has its own file, which also declares its options (options.h).
#ifndef FILA_CLIENT_CLI_BASE_COMMAND_H_
#define FILA_CLIENT_CLI_BASE_COMMAND_H_

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fila/client.h"
#include "fila/pages.h"
#include "fila/worker.h"

namespace fila::cli {

// Exit codes. Scripts rely on them.
inline constexpr int kExitDone = 0;
inline constexpr int kExitFailed = 1;
inline constexpr int kExitWrongUse = 2;
inline constexpr int kExitNothing = 3;
inline constexpr int kExitUnknown = 4;
inline constexpr int kExitStopped = 130;  // stopped by a signal before it was done, as shells report Ctrl-C

class InterruptibleInput;

enum class Format { kPeople, kJson };

// The streams of a command. Tests replace them.
struct Console {
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  InterruptibleInput* in_buffer = nullptr;  // the buffer of `in`, if reading can be interrupted
  bool in_has_data = false;                 // stdin is a pipe or a file, so the user wants it to be read
  bool err_is_terminal = false;
  bool out_is_terminal = false;
};

struct Common {
  std::vector<std::string> servers;
  Format format = Format::kPeople;
  absl::Duration timeout = absl::Seconds(30);  // for each request, retries included
  client::Via via = client::Via::kLeader;
  std::shared_ptr<const client::Security> security = nullptr;  // null: no TLS and no token
  std::function<void(const std::string&)> on_wait = nullptr;   // see client::Options
  std::function<void(const std::string&)> log = nullptr;       // the same
};

// What `enqueue`, `set open` and `schedule create` say of their tasks.
struct TaskFields {
  std::vector<std::pair<std::string, std::string>> headers;
  absl::Duration delay = absl::ZeroDuration();
  uint32_t priority = 0;
  absl::Duration ttl = absl::ZeroDuration();  // zero: the queue decides
  std::string group;
  absl::Duration time_limit = absl::ZeroDuration();  // zero: the queue decides
  std::string replace_key;
  absl::Duration max_delay = absl::ZeroDuration();  // zero: no limit
};

// Also the most items that a node changes by id in one call.
using client::kPageSize;

// What the command line did not set.
inline constexpr absl::Duration kUnset = -absl::InfiniteDuration();

struct BenchSettings {
  enum class Mode { kLibrary, kUnary, kStream, kBatch, kCycle };
  Mode mode = Mode::kLibrary;
  std::string queue;
  uint64_t queues = 1;  // more: they are called queue-1, queue-2, …
  uint64_t messages = 60;
  absl::Duration duration = absl::ZeroDuration();  // zero: until there are `messages`
  absl::Duration warm_up = absl::ZeroDuration();
  uint64_t rate = 0;  // tasks per second; 0: start a task when another one has ended
  uint64_t concurrency = 15;
  uint64_t payload_bytes = 256;
  uint64_t batch = 100;
  std::string report;  // file to write; empty: none
};

// The whole program: parses the command line and runs the command.
int Run(int argc, const char* const* argv, Console& console);

client::Options OptionsOf(const Common& common);
// For calls that only serve a note. They must not make a command wait twice as long for a cluster that is down.
client::Options OptionsForNotes(Common common);

// Fails if `fila` must not call an address that the cluster advertises: it is malformed, or the token can't go there.
absl::Status CheckAdvertised(const Common& common, const std::string& address);

// Asks the node at an address that the cluster advertises. Fails if it does not answer, or belongs to another cluster.
absl::Status CheckMember(const Common& common, const std::string& address, const std::string& cluster_id);

v1::NewTask ToTask(const TaskFields& fields, std::string payload);

// The start of a task's payload, for a table.
std::string PreviewCell(const v1::ListedTask& listed);

// A task's state, such as "ready".
std::string StateOf(const v1::Task& task);

// What a worker has reported, such as "3/10 resizing". Not escaped.
std::string ProgressOf(const v1::TaskProgress& progress);

// Says how an attempt ended, such as "returned: no such file" or "lease expired"; "-" if there was none.
std::string HowItEnded(const v1::Attempt& attempt);

// Reports a failure on `console.err` and returns the exit code. Only this function chooses between kExitFailed and
// kExitUnknown. `advice`: what to do after an unknown outcome.
int Fail(Console& console, const std::string& what, const absl::Status& status, const std::string& advice = "");

// Like Fail, for a call that names a thing: returns kExitNothing if that does not exist.
int FailNamed(Console& console, const std::string& what, const absl::Status& status);
// A payload from a file, or for "-" from stdin. OUT_OF_RANGE, without reading on, if no node could accept it.
absl::StatusOr<std::string> ReadPayload(const std::string& path, Console& console);
// Reports an error of ReadPayload, and returns the exit code.
int FailToRead(Console& console, const std::string& path, const absl::Status& status);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_COMMAND_H_
