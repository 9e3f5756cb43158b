#include "client/cli/exec/command_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace fila::cli {
namespace {

// The guard is a copy of a process with threads, so its code must not allocate or take a lock. It sends two numbers:
// the command's process id or a negative errno, and later the command's status.

constexpr pid_t kPidMax = 1 << 22;  // the highest pid_max of Linux

void SendNumber(int socket, int number) { send(socket, &number, sizeof(number), MSG_NOSIGNAL); }

std::optional<int> ReceiveNumber(int socket) {
  int number = 0;
  ssize_t size = 0;
  while ((size = recv(socket, &number, sizeof(number), MSG_WAITALL)) < 0 && errno == EINTR) {
  }
  return size == sizeof(number) ? std::optional(number) : std::nullopt;
}

// The arguments of posix_spawn. Making them allocates, so that happens before the fork.
struct SpawnPlan {
  explicit SpawnPlan(const CommandGuard::Start& start) {
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, start.input, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&files, start.output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&files, start.errors, STDERR_FILENO);
    for (const int file : start.others) posix_spawn_file_actions_adddup2(&files, file, file);  // clears FD_CLOEXEC
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    for (const int signal : {SIGPIPE, SIGINT, SIGTERM}) sigaddset(&signals, signal);
    posix_spawnattr_setsigdefault(&attributes, &signals);
  }
  ~SpawnPlan() {
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
  }
  SpawnPlan(const SpawnPlan&) = delete;
  SpawnPlan& operator=(const SpawnPlan&) = delete;

  posix_spawn_file_actions_t files{};
  posix_spawnattr_t attributes{};
};

// Returns a child that has ended, without reaping it; 0 if all run, and -1 if there is no such child.
pid_t EndedChild(idtype_t kind, pid_t pid) {
  siginfo_t ended{};
  return waitid(kind, static_cast<id_t>(pid), &ended, WEXITED | WNOHANG | WNOWAIT) == 0 ? ended.si_pid : -1;
}

// A group that the process leads dies at once, so no member acts on the death of another.
bool KillWithGroup(pid_t pid) {
  kill(-pid, SIGKILL);
  return kill(pid, SIGKILL) == 0;
}

// Kills the guard's children. Their ids can't be reused before it reaps them, so this never hits a stranger.
class Sweep {
 public:
  // Returns whether it could signal any.
  bool Run() {
    KillListed();
    // Without /proc, or with that of another PID namespace, look for one child. Its id usually follows the guard's.
    if (!found_) {
      for (pid_t step = 1, own = getpid(); step < kPidMax && !killed_; ++step) Kill((own + step) % kPidMax);
    }
    return killed_;
  }

 private:
  void KillListed() {
    const int list = open("/proc/thread-self/children", O_RDONLY);  // a space follows each id
    if (list < 0) return;
    std::array<char, 4096> text{};
    pid_t pid = 0;
    for (ssize_t size = 0; (size = read(list, text.data(), text.size())) > 0;) {
      for (const char c : std::string_view(text.data(), static_cast<size_t>(size))) {
        if (c == ' ') {
          Kill(std::exchange(pid, 0));
        } else {
          pid = pid * 10 + (c - '0');
        }
      }
    }
    close(list);
  }

  void Kill(pid_t pid) {
    if (EndedChild(P_PID, pid) < 0) return;
    found_ = true;
    if (KillWithGroup(pid)) killed_ = true;
  }

  bool found_ = false;
  bool killed_ = false;
};

// The children of a killed process become the guard's own, and the next sweep finds them.
void KillDescendants() {
  while (EndedChild(P_ALL, 0) >= 0 && Sweep().Run()) {
    waitpid(-1, nullptr, 0);
    while (waitpid(-1, nullptr, WNOHANG) > 0) {
    }
  }
}

// Other signals are dropped: a supervisor that signals all processes of a service has reached the program already.
void PassSignalsOn(int signals, pid_t command, pid_t program) {
  signalfd_siginfo got{};
  while (read(signals, &got, sizeof(got)) == sizeof(got)) {
    const bool of_command = got.ssi_code == SI_USER && getpgid(static_cast<pid_t>(got.ssi_pid)) == command;
    if (of_command && getppid() == program) kill(program, static_cast<int>(got.ssi_signo));
  }
}

// Returns true when the command has ended, or false when the program has closed its side of the socket. Reaps orphans
// meanwhile.
bool WatchCommand(int socket, int signals, pid_t command, pid_t program) {
  std::array<pollfd, 2> files = {{{.fd = socket, .events = POLLIN}, {.fd = signals, .events = POLLIN}}};
  while (true) {
    poll(files.data(), files.size(), -1);
    if (files[0].revents != 0) return false;
    PassSignalsOn(signals, command, program);
    for (pid_t ended = 0; (ended = EndedChild(P_ALL, 0)) > 0; waitpid(ended, nullptr, 0)) {
      if (ended == command) return true;
    }
  }
}

// Closes the program's files, such as a stdout whose reader waits until it is closed.
void CloseAllBut(int one, int other) {
  const auto [low, high] = std::minmax({one, other});
  if (close_range(static_cast<unsigned>(high) + 1, ~0U, 0) != 0) {  // before Linux 5.9
    for (int file = high + 1, most = getdtablesize(); file < most; ++file) close(file);
  }
  for (int file = 0; file < high; ++file) {
    if (file != low) close(file);
  }
}

[[noreturn]] void Guard(const CommandGuard::Start& start, const SpawnPlan& plan, int socket, pid_t program) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  signal(SIGCHLD, SIG_DFL);             // the program may have inherited SIG_IGN, which leaves no status
  setpgid(0, 0);                        // so that it outlives a kill of the program's group
  prctl(PR_SET_NAME, "command-guard");  // and one of all processes with the program's name
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const int signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
  pid_t command = -1;
  const int error =
      signals < 0 ? errno
                  : posix_spawn(&command, "/bin/sh", &plan.files, &plan.attributes, start.arguments, start.environment);
  SendNumber(socket, error == 0 ? command : -error);
  if (error != 0) _exit(0);
  CloseAllBut(socket, signals);
  const bool ended = WatchCommand(socket, signals, command, program);
  if (!ended) KillWithGroup(command);
  int status = 0;
  waitpid(command, &status, 0);
  if (!ended || status != 0) KillDescendants();
  SendNumber(socket, status);
  _exit(0);
}

}  // namespace

CommandGuard::CommandGuard(const Start& start) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    error_ = errno;
    return;
  }
  socket_ = ends[0];
  const SpawnPlan plan(start);
  const pid_t program = getpid();
  guard_ = _Fork();  // does not run the fork handlers of libraries
  if (guard_ == 0) Guard(start, plan, ends[1], program);
  const int fork_error = errno;
  close(ends[1]);
  command_ = guard_ < 0 ? -fork_error : ReceiveNumber(socket_).value_or(-ECHILD);
  if (command_ < 0) error_ = -command_;
}

CommandGuard::~CommandGuard() {
  if (guard_ > 0) {
    Kill();
    Wait();
  }
  if (socket_ >= 0) close(socket_);
}

// Unlike close, this also works while a new guard still has a copy of the socket.
void CommandGuard::Kill() const { shutdown(socket_, SHUT_WR); }

std::optional<int> CommandGuard::Wait() {
  const std::optional<int> status = ReceiveNumber(socket_);
  if (!status && command_ > 0) kill(-command_, SIGKILL);
  while (waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
  }
  guard_ = -1;
  // The first process of a container inherits what successful commands leave behind.
  while (getpid() == 1 && waitpid(-1, nullptr, WNOHANG) > 0) {
  }
  return status;
}

}  // namespace fila::cli
