#include "client/cli/work/output_guard.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <string>

namespace fila::cli {

// A file in memory, which the guard's script reads. Each change takes effect with one store to an offset, so a kill
// never leaves half of it.
struct OutputGuard::File {
  static constexpr size_t kOffsetsBytes = 8;

  std::atomic<uint32_t> begin;
  std::atomic<uint32_t> end;
  std::array<char, kFileBytesMax - kOffsetsBytes> text;
};

namespace {

// `ulimit -f` also applies to files in memory.
size_t AllowedFileBytes() {
  rlimit limit{};
  getrlimit(RLIMIT_FSIZE, &limit);
  return std::min<rlim_t>(limit.rlim_cur, OutputGuard::kFileBytesMax);
}

// Returns -1 if it can't be started.
pid_t StartGuard(int pipe, int text) {
  constexpr int kTextAt = 3;
  std::string shell = "sh";
  std::string flag = "-c";
  std::string script = R"sh(
    trap '' HUP INT TERM
    read -r _
    set -- $(command -p dd bs=8 count=1 <&3 2>/dev/null | command -p od -An -tu4)
    [ "$1" -lt "$2" ] && command -p head -c "$2" <&3 | command -p tail -c "+$(($1 + 1))"
  )sh";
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

OutputGuard::OutputGuard() : file_bytes_(AllowedFileBytes()) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  pipe_ = ends[1];
  const int file = memfd_create("fila-output", MFD_CLOEXEC);
  if (file >= 0 && ftruncate(file, static_cast<off_t>(file_bytes_)) == 0) {
    void* const mapped = mmap(nullptr, file_bytes_, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped != MAP_FAILED) file_ = static_cast<File*>(mapped);
  }
  if (file_ != nullptr) guard_ = StartGuard(ends[0], file);
  if (file >= 0) close(file);
  close(ends[0]);
}

OutputGuard::~OutputGuard() {
  if (pipe_ >= 0) close(pipe_);
  if (file_ != nullptr) munmap(file_, file_bytes_);
  while (guard_ > 0 && waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

bool OutputGuard::Hold(std::string_view text) {
  if (guard_ < 0 || File::kOffsetsBytes + file_->end + text.size() > file_bytes_) return false;
  text.copy(file_->text.data() + file_->end, text.size());
  file_->end += static_cast<uint32_t>(text.size());
  return true;
}

void OutputGuard::Release(size_t bytes) {
  if (file_ != nullptr) file_->begin += static_cast<uint32_t>(bytes);
}

void OutputGuard::Clear() {
  if (file_ == nullptr) return;
  file_->end = 0;  // first, or a kill in between would repeat the released text
  file_->begin = 0;
}

size_t OutputGuard::used_bytes() const { return file_ == nullptr ? 0 : file_->end.load(); }

}  // namespace fila::cli
