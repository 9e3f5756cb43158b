// Runs shell commands with a task's payload on stdin.
#ifndef FILA_CLIENT_CLI_EXEC_SHELL_H_
#define FILA_CLIENT_CLI_EXEC_SHELL_H_

#include <functional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cli/exec/checkpoint_file.h"
#include "client/cli/exec/command_guard.h"
#include "client/cli/exec/error_text.h"

namespace fila::cli {

// Where the command's stdout goes.
enum class ShellOutput {
  kStdout,      // to this program's stdout
  kStderr,      // to this program's stderr
  kWithErrors,  // to the same place as the command's stderr
};

// The exit code of a command whose task can never succeed: EX_DATAERR of sysexits.h.
inline constexpr int kExitReject = 65;

// The variables with a task's headers begin with this. A command inherits none, since they are those of another task.
inline constexpr std::string_view kHeaderPrefix = "FILA_HEADER_";

struct CommandEnd {
  std::string problem;       // what went wrong, as words that follow "the command"; empty if it exited with 0
  bool started = true;       // false: the shell could not find or run the command
  bool rejects = false;      // it exited with kExitReject
  std::string output = {};   // the first part of its stdout
  bool output_lost = false;  // where stdout goes, nobody takes it
  std::string snooze = {};   // if it exited with 0: the start of what it wrote to the file in FILA_SNOOZE
  std::string errors = {};   // otherwise: the start and the end of its stderr, as a node keeps them
};

// Thread-safe. Call IgnoreSigpipe first.
class Shell {
 public:
  // Shows the stderr output of a command. Called by several threads.
  using Show = std::function<void(std::string_view)>;
  using Variables = std::vector<std::pair<std::string, std::string>>;

  // `kept_max`: how many bytes of stdout to keep for CommandEnd.
  Shell(std::string command, ShellOutput output, Show show, size_t kept_max = 0);
  ~Shell();
  Shell(const Shell&) = delete;
  Shell& operator=(const Shell&) = delete;

  // Runs the command and waits for its end. It runs through /bin/sh in its own process group, so Ctrl-C in the terminal
  // only reaches `fila`. It need not read its input. `variables` join its environment. `stop` kills it. Unless
  // it exits with 0, all that it has started is gone when this returns (command_guard.h).
  // `report` gets the start of each line that the command writes to the file in FILA_PROGRESS, on another thread.
  // That thread also looks at `checkpoint`, if there is one.
  CommandEnd Run(std::string_view input, const Variables& variables, const std::stop_token& stop = {},
                 const Show& report = nullptr, CheckpointFile* checkpoint = nullptr);
  // From now on, the file in FILA_STOPPING is not empty.
  void AnnounceStop() const;
  // Kills all running commands, and later ones too.
  void EndAll() { end_all_.request_stop(); }

 private:
  const std::string command_;
  const ShellOutput output_;
  const Show show_;
  const size_t kept_max_;
  const int stopping_;  // FILA_STOPPING, for all commands
  std::stop_source end_all_;
  GuardPool guards_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_SHELL_H_
