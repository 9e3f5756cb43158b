// Runs one command of `fila work --exec` under a guard process, which can end everything that the command has started.
// The task is delivered again after a failure, and must not run twice at the same time.
//
// The guard is the command's parent, and a subreaper (prctl(2)). So every process of the command stays below it, also
// after setsid or a double fork, and no process of another command does. The guard kills them all if the command fails,
// if Kill is called, or if this program ends, even by kill -9. After exit code 0, it leaves them alone. It can't kill
// a process of another user.
//
// A signal that the command sends to its parent is passed on to this program.
//
// Forking this program costs more than a short command. So a guard with no process left below it runs the next command.
#ifndef FILA_CLIENT_CLI_EXEC_COMMAND_GUARD_H_
#define FILA_CLIENT_CLI_EXEC_COMMAND_GUARD_H_

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <mutex>
#include <optional>
#include <vector>

namespace fila::cli {

// The guards that wait for a command. Thread-safe.
class GuardPool {
 public:
  struct Guard {
    pid_t pid = -1;
    int socket = -1;  // the kernel closes it when the program ends, for any reason
    std::chrono::steady_clock::time_point forked = {};
  };

  // All commands inherit the files that are open now, unless those have FD_CLOEXEC.
  GuardPool();
  ~GuardPool();  // waits until its guards have ended
  GuardPool(const GuardPool&) = delete;
  GuardPool& operator=(const GuardPool&) = delete;

  std::optional<Guard> TakeIdle();
  // Makes a new guard, or sets errno.
  std::optional<Guard> Fork() const;
  // Returns false if enough guards are idle, or this one is too old.
  bool Keep(Guard guard);

 private:
  const std::vector<int> inherited_;
  std::mutex mutex_;
  std::vector<Guard> idle_;
};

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
  CommandGuard(GuardPool& pool, const Start& start);
  ~CommandGuard();  // calls Kill and Wait, unless Wait was called
  CommandGuard(const CommandGuard&) = delete;
  CommandGuard& operator=(const CommandGuard&) = delete;

  // The errno if the command could not be started, otherwise 0.
  int error() const { return error_; }

  // For poll: readable once the command and all that must end with it have ended.
  int end() const { return guard_.has_value() ? guard_->socket : -1; }

  // Returns at once. Thread-safe, and harmless after the command has ended.
  void Kill();
  // Waits until the command and all that must end with it have ended. Returns its status as waitpid does, or nothing if
  // the guard itself was killed; then only the command's process group is killed. Call this once.
  std::optional<int> Wait();

 private:
  GuardPool& pool_;
  std::optional<GuardPool::Guard> guard_;
  int error_ = 0;
  pid_t command_ = -1;
  std::atomic<bool> killed_ = false;
  bool waited_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_COMMAND_GUARD_H_
