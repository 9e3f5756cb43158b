#include "client/cli/exec/command_guard.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <functional>
#include <numeric>
#include <string>
#include <string_view>
#include <system_error>

#include "client/cli/exec/guard_process.h"
#include "common/base/invariant.h"

namespace fila::cli {
namespace {

constexpr size_t kIdleGuardsMax = 32;  // each keeps the memory that the program has changed since its fork
// Commands inherit the guard's limits, priority and cgroup. So a change of the program's own reaches them this late.
constexpr std::chrono::seconds kGuardAgeMax{10};
constexpr size_t kFilesWithoutProcMax = 1024;

// The files that a new program would inherit, without the standard streams.
std::vector<int> InheritedFiles() {
  std::vector<int> files;
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    files.push_back(std::atoi(file.path().filename().c_str()));
  }
  if (error) {
    files.resize(kFilesWithoutProcMax);
    std::iota(files.begin(), files.end(), 0);
  }
  // This also drops the directory's own file, which is closed by now.
  std::erase_if(files, [](int file) { return file <= STDERR_FILENO || fcntl(file, F_GETFD) != 0; });
  return files;
}

// Returns how many there were.
size_t AppendTexts(char* const* texts, std::string& to) {
  size_t count = 0;
  for (; texts[count] != nullptr; ++count) to.append(texts[count]).push_back('\0');
  return count;
}

// Returns an errno if the guard can't have the whole order, otherwise 0.
int SendOrder(int socket, const CommandGuard::Start& start) {
  std::vector<int> files = {start.input, start.output, start.errors};
  files.insert(files.end(), start.others.begin(), start.others.end());
  FILA_INVARIANT(files.size() <= kOrderFilesMax, "a command has more files than its guard can take");
  GuardOrder order{.files = files.size(), .numbers = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}};
  std::ranges::copy(start.others, order.numbers.begin() + STDERR_FILENO + 1);
  std::string bytes(sizeof(order), '\0');
  order.arguments = AppendTexts(start.arguments, bytes);
  order.variables = AppendTexts(start.environment, bytes);
  order.text_bytes = bytes.size() - sizeof(order);
  std::memcpy(bytes.data(), &order, sizeof(order));

  OrderFiles room;
  iovec rest{.iov_base = bytes.data(), .iov_len = bytes.size()};
  msghdr message{.msg_iov = &rest,
                 .msg_iovlen = 1,
                 .msg_control = room.bytes.data(),
                 .msg_controllen = CMSG_SPACE(files.size() * sizeof(int))};
  const cmsghdr header{
      .cmsg_len = CMSG_LEN(files.size() * sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
  std::memcpy(room.bytes.data(), &header, sizeof(header));
  std::memcpy(room.bytes.data() + CMSG_LEN(0), files.data(), files.size() * sizeof(int));
  while (rest.iov_len > 0) {
    const ssize_t sent = sendmsg(socket, &message, MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0) return errno;
    rest = {.iov_base = static_cast<char*>(rest.iov_base) + sent, .iov_len = rest.iov_len - static_cast<size_t>(sent)};
    message.msg_controllen = 0;
  }
  return 0;
}

// Waits until the guard has ended. Unlike close, shutdown also works while a new guard still has a copy of the socket.
void EndGuard(GuardPool::Guard guard) {
  shutdown(guard.socket, SHUT_WR);
  while (waitpid(guard.pid, nullptr, 0) < 0 && errno == EINTR) {
  }
  close(guard.socket);
}

// Nothing runs below an idle guard, and a stopped one would not notice the end of its socket.
void EndIdleGuard(GuardPool::Guard guard) {
  if (waitpid(guard.pid, nullptr, WNOHANG) != 0) {
    close(guard.socket);
    return;
  }
  kill(guard.pid, SIGKILL);
  EndGuard(guard);
}

bool IsTooOld(const GuardPool::Guard& guard) { return std::chrono::steady_clock::now() - guard.forked > kGuardAgeMax; }

}  // namespace

GuardPool::GuardPool() : inherited_(InheritedFiles()) {}

GuardPool::~GuardPool() { std::ranges::for_each(idle_, EndIdleGuard); }

std::optional<GuardPool::Guard> GuardPool::TakeIdle() {
  const std::lock_guard lock(mutex_);
  const auto old = std::stable_partition(idle_.begin(), idle_.end(), std::not_fn(IsTooOld));
  std::for_each(old, idle_.end(), EndIdleGuard);
  idle_.erase(old, idle_.end());
  if (idle_.empty()) return std::nullopt;
  const Guard guard = idle_.back();
  idle_.pop_back();
  return guard;
}

std::optional<GuardPool::Guard> GuardPool::Fork() const {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return std::nullopt;
  std::vector<int> kept = inherited_;
  kept.push_back(ends[1]);
  std::ranges::sort(kept);
  const pid_t program = getpid();
  const pid_t guard = _Fork();  // does not run the fork handlers of libraries
  if (guard == 0) RunGuard(ends[1], program, kept);
  const int error = errno;
  close(ends[1]);
  if (guard > 0) return Guard{.pid = guard, .socket = ends[0], .forked = std::chrono::steady_clock::now()};
  close(ends[0]);
  errno = error;
  return std::nullopt;
}

bool GuardPool::Keep(Guard guard) {
  const std::lock_guard lock(mutex_);
  if (idle_.size() == kIdleGuardsMax || IsTooOld(guard)) return false;
  idle_.push_back(guard);
  return true;
}

CommandGuard::CommandGuard(GuardPool& pool, const Start& start) : pool_(pool) {
  // Somebody may have killed an idle guard.
  while ((guard_ = pool.TakeIdle()).has_value() && SendOrder(guard_->socket, start) != 0) EndGuard(*guard_);
  if (!guard_.has_value()) {
    guard_ = pool.Fork();
    error_ = guard_.has_value() ? SendOrder(guard_->socket, start) : errno;
    if (error_ != 0) return;
  }
  if (!ReceiveAll(guard_->socket, &command_, sizeof(command_))) command_ = -ECHILD;
  if (command_ < 0) error_ = -command_;
}

CommandGuard::~CommandGuard() {
  if (!guard_.has_value()) return;
  if (!waited_) {
    Kill();
    Wait();
  }
  GuardReport report;
  const bool stays = !killed_ && ReceiveAll(guard_->socket, &report, sizeof(report)) && report.stays == 1;
  if (!stays || !pool_.Keep(*guard_)) EndGuard(*guard_);
  // The first process of a container inherits what successful commands leave behind.
  while (getpid() == 1 && waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

void CommandGuard::Kill() {
  killed_ = true;
  shutdown(end(), SHUT_WR);
}

// The report stays in the socket, so that end() stays readable.
std::optional<int> CommandGuard::Wait() {
  waited_ = true;
  GuardReport report;
  if (ReceiveAll(end(), &report, sizeof(report), MSG_PEEK)) return report.status;
  if (command_ > 0) kill(-command_, SIGKILL);
  return std::nullopt;
}

}  // namespace fila::cli
