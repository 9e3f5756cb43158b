#include "client/cli/output_guard.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>

namespace fila::cli {
namespace {

// Returns -1 if it can't be started.
pid_t StartGuard(int pipe, int text) {
  constexpr int kTextAt = 3;
  std::string shell = "sh";
  std::string flag = "-c";
  std::string script = "trap '' HUP INT TERM; read -r _; command -p cat <&3";
  const std::array<char*, 4> arguments = {shell.data(), flag.data(), script.data(), nullptr};
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, pipe, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, text, kTextAt);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);  // so that it outlives a kill of the whole process group
  pid_t guard = -1;
  const int error = posix_spawn(&guard, "/bin/sh", &actions, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error == 0 ? guard : -1;
}

}  // namespace

OutputGuard::OutputGuard() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  pipe_ = ends[1];
  text_ = memfd_create("fila-output", MFD_CLOEXEC);
  if (text_ >= 0) guard_ = StartGuard(ends[0], text_);
  close(ends[0]);
}

OutputGuard::~OutputGuard() {
  if (pipe_ >= 0) close(pipe_);
  if (text_ >= 0) close(text_);
  while (guard_ > 0 && waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

bool OutputGuard::Hold(std::string_view text) {
  if (guard_ < 0) return false;
  if (pwrite(text_, text.data(), text.size(), static_cast<off_t>(end_)) != static_cast<ssize_t>(text.size())) {
    [[maybe_unused]] const int cut = ftruncate(text_, static_cast<off_t>(end_));  // shrinking in memory can't fail
    return false;
  }
  end_ += text.size();
  return true;
}

void OutputGuard::Release(size_t bytes) {
  begin_ += bytes;
  if (begin_ == end_ && ftruncate(text_, 0) == 0) begin_ = end_ = 0;
  lseek(text_, static_cast<off_t>(begin_), SEEK_SET);
}

}  // namespace fila::cli
