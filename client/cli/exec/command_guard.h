// Runs one command of `fila work --exec` under a guard process, which can end everything that the command has started.
// The task is delivered again after a failure, and must not run twice at the same time.
//
// The guard is the command's parent, and a subreaper (prctl(2)). So every process of the command stays below it, also
// after setsid or a double fork, and no process of another command does. The guard kills them all if the command fails,
// if Kill is called, or if this program ends, even by kill -9. After exit code 0, it leaves them alone. It can't kill
// a process of another user.
//
// A signal that the command sends to its parent is passed on to this program.
#ifndef FILA_CLIENT_CLI_EXEC_COMMAND_GUARD_H_
#define FILA_CLIENT_CLI_EXEC_COMMAND_GUARD_H_

#include <sys/types.h>

#include <optional>
#include <vector>

namespace fila::cli {

class CommandGuard {
 public:
  // For /bin/sh. It gets its own process group, and these files.
  struct Start {
    char* const* arguments;
    char* const* environment;
    int input;
    int output;
    int errors;
    std::vector<int> others;  // stay open under their own numbers, so they hide none that the user has passed on
  };

  // Returns when the command has started.
  explicit CommandGuard(const Start& start);
  ~CommandGuard();  // calls Kill and Wait, unless Wait was called
  CommandGuard(const CommandGuard&) = delete;
  CommandGuard& operator=(const CommandGuard&) = delete;

  // The errno if the command could not be started, otherwise 0.
  int error() const { return error_; }

  // For poll: readable once the command and all that must end with it have ended.
  int end() const { return socket_; }

  // Returns at once. Thread-safe, and harmless after the command has ended.
  void Kill() const;
  // Waits until the command and all that must end with it have ended. Returns its status as waitpid does, or nothing if
  // the guard itself was killed; then only the command's process group is killed. Call this once.
  std::optional<int> Wait();

 private:
  int error_ = 0;
  int socket_ = -1;  // to the guard; the kernel closes it when the program ends, for any reason
  pid_t guard_ = -1;
  pid_t command_ = -1;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_COMMAND_GUARD_H_
