// The guard is a copy of a process with threads, so this code must not use the heap or take a lock.
#include "client/cli/exec/guard_process.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

namespace fila::cli {
namespace {

constexpr pid_t kPidMax = 1 << 22;  // the highest pid_max of Linux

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
  bool Run(pid_t command) {
    KillListed();
    // Without /proc, or with that of another PID namespace, look for one child. Its id usually follows the command's.
    if (!found_) {
      for (pid_t step = 1; step < kPidMax && !killed_; ++step) Kill((command + step) % kPidMax);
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
void KillDescendants(pid_t command) {
  while (EndedChild(P_ALL, 0) >= 0 && Sweep().Run(command)) {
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
void CloseAllBut(std::span<const int> kept) {
  if (close_range(static_cast<unsigned>(kept.back()) + 1, ~0U, 0) != 0) {  // before Linux 5.9
    for (int file = kept.back() + 1, most = getdtablesize(); file < most; ++file) close(file);
  }
  for (int file = 0; file < kept.back(); ++file) {
    if (!std::ranges::binary_search(kept, file)) close(file);
  }
}

// Returns the process id of /bin/sh, or a negative errno. It gets its own process group, and no blocked signals.
pid_t SpawnShell(char* const* arguments, char* const* environment) {
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  for (const int signal : {SIGPIPE, SIGINT, SIGTERM}) sigaddset(&signals, signal);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  pid_t shell = -1;
  const int error = posix_spawn(&shell, "/bin/sh", nullptr, &attributes, arguments, environment);
  posix_spawnattr_destroy(&attributes);
  return error == 0 ? shell : -error;
}

// Sets `count` pointers to the strings at `text`, and moves that past them.
void PointAt(char*& text, char** pointers, size_t count) {
  for (size_t i = 0; i < count; ++i, text += std::strlen(text) + 1) pointers[i] = text;
}

// After a failure, it leaves cleaning up to the end of the process.
class GuardProcess {
 public:
  GuardProcess(int socket, int signals, pid_t program) : files_{socket, signals}, program_(program) {}

  // Returns whether it can run another one.
  bool RunCommand() {
    if (!ReceiveOrder()) return false;
    const pid_t command = Start();
    send(socket(), &command, sizeof(command), MSG_NOSIGNAL);
    if (command < 0) return false;
    const bool ended = WatchCommand(socket(), signals(), command, program_);
    if (!ended) KillWithGroup(command);
    GuardReport report;
    waitpid(command, &report.status, 0);
    if (!ended || report.status != 0) KillDescendants(command);
    // What is left must get another parent, or the next command's failure would kill it.
    report.stays = ended && EndedChild(P_ALL, 0) < 0 ? 1 : 0;
    send(socket(), &report, sizeof(report), MSG_NOSIGNAL);
    return report.stays == 1;
  }

 private:
  static constexpr size_t kOwnFiles = 2;

  int socket() const { return files_[0]; }
  int signals() const { return files_[1]; }

  bool ReceiveOrder() {
    OrderFiles room;
    iovec part{.iov_base = &order_, .iov_len = sizeof(order_)};
    msghdr message{
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = room.bytes.data(), .msg_controllen = room.bytes.size()};
    if (recvmsg(socket(), &message, MSG_WAITALL | MSG_CMSG_CLOEXEC) != sizeof(order_)) return false;
    has_files_ = (message.msg_flags & MSG_CTRUNC) == 0;
    std::memcpy(&files_[kOwnFiles], room.bytes.data() + CMSG_LEN(0), order_.files * sizeof(int));
    return true;
  }

  // Returns the command's process id, or a negative errno.
  pid_t Start() {
    const size_t pointers = order_.arguments + order_.variables + 2;  // both lists end with null
    const size_t bytes = pointers * sizeof(char*) + order_.text_bytes;
    void* const memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) return -errno;
    char** const arguments = static_cast<char**>(memory);
    char** const environment = arguments + order_.arguments + 1;
    char* text = reinterpret_cast<char*>(arguments + pointers);
    if (!ReceiveAll(socket(), text, order_.text_bytes)) return -EPIPE;
    if (!has_files_ || !NumberFiles()) return -EMFILE;
    PointAt(text, arguments, order_.arguments);
    PointAt(text, environment, order_.variables);
    const pid_t command = SpawnShell(arguments, environment);
    for (size_t i = 0; i < order_.files; ++i) close(order_.numbers[i]);
    munmap(memory, bytes);
    return command;
  }

  // Gives the received files the numbers under which the command inherits them. posix_spawn would need the heap for it.
  bool NumberFiles() {
    const std::span<int> held(files_.data(), kOwnFiles + order_.files);
    for (size_t i = 0; i < order_.files; ++i) {
      const int number = order_.numbers[i];
      if (const auto in_the_way = std::ranges::find(held, number); in_the_way != held.end()) {
        const int moved = fcntl(number, F_DUPFD_CLOEXEC, 0);
        if (moved < 0) return false;
        *in_the_way = moved;
      }
      if (dup2(held[kOwnFiles + i], number) < 0) return false;
      close(std::exchange(held[kOwnFiles + i], -1));
    }
    return true;
  }

  std::array<int, kOwnFiles + kOrderFilesMax> files_;  // its own, and then those of the order
  const pid_t program_;
  GuardOrder order_;
  bool has_files_ = false;
};

}  // namespace

void RunGuard(int socket, pid_t program, std::span<const int> kept) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  signal(SIGCHLD, SIG_DFL);             // the program may have inherited SIG_IGN, which leaves no status
  setpgid(0, 0);                        // so that it outlives a kill of the program's group
  prctl(PR_SET_NAME, "command-guard");  // and one of all processes with the program's name
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  CloseAllBut(kept);
  const int signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
  GuardProcess guard(socket, signals, program);
  while (signals >= 0 && guard.RunCommand()) {
  }
  _exit(0);
}

}  // namespace fila::cli
