// A child process of a test. Not thread-safe. The thread that starts the child must live as long as the child: when it
// ends, the kernel kills the child.
#ifndef FILA_TESTS_INTEGRATION_PROCESS_H_
#define FILA_TESTS_INTEGRATION_PROCESS_H_

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace fila::testing {

// The folder with the built programs. The running test is in it too.
std::string BinaryDirectory();

// Creates a new temporary directory.
std::string MakeTempDirectory();

class Process {
 public:
  Process() = default;
  // Kills the process if it still runs.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Runs argv[0] with an empty stdin. Appends its stdout and stderr to these files, which may be the same.
  void Start(const std::vector<std::string>& argv, const std::string& out_path, const std::string& error_path);

  bool running() const { return pid_ > 0; }
  pid_t pid() const { return pid_; }
  // After SIGSTOP, waits until the process is frozen: its threads go on until one of them has taken the signal.
  void Signal(int signal);
  // Waits up to `bound`. Returns the exit code, or 128 + N after signal N, or nullopt if the process still runs.
  std::optional<int> Wait(absl::Duration bound);
  // Sends SIGKILL and waits until the process has ended.
  void Kill();

 private:
  pid_t pid_ = -1;
};

// The result of RunProgram.
struct RunResult {
  int exit_code = -1;
  std::string out;
  std::string error;
};

// Runs a program and waits for its end. Kills it after `bound`; the exit code is then -1.
RunResult RunProgram(const std::vector<std::string>& argv, absl::Duration bound = absl::Seconds(20));

// The content of a file; empty if it can't be read.
std::string ReadFile(const std::string& path);
// Leaves out the zeros at the end. They make up most of a journal, and copying them takes long.
std::string ReadWithoutFinalZeros(const std::string& path);
void WriteFile(const std::string& path, const std::string& text);

// Waits a moment before a condition is checked again.
void PauseBetweenPolls();

// Checks the condition again and again until it is true. Returns false if that does not happen within `bound`.
template <typename Condition>
bool WaitUntil(absl::Duration bound, Condition condition) {
  const absl::Time end = absl::Now() + bound;
  while (!condition()) {
    if (absl::Now() >= end) return false;
    PauseBetweenPolls();
  }
  return true;
}

// WaitUntil with longer pauses, for a condition that starts a program or is costly in another way.
bool WaitSparinglyUntil(absl::Duration bound, const std::function<bool()>& condition);

}  // namespace fila::testing

#endif  // FILA_TESTS_INTEGRATION_PROCESS_H_
