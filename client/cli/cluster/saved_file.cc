#include "client/cli/cluster/saved_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace fila::cli {
namespace {

std::atomic<const char*> part_to_remove = nullptr;

void RemovePartAndEnd(int number) {
  const int errno_before = errno;
  if (const char* const part = part_to_remove.load(); part != nullptr) unlink(part);
  errno = errno_before;
  std::signal(number, SIG_DFL);
  std::raise(number);
}

// Signals that the caller ignores, as nohup does, stay ignored.
void RemoveAtSignal(const std::string& part) {
  part_to_remove = part.c_str();
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGXFSZ}) {
    if (std::signal(number, RemovePartAndEnd) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

std::string FolderOf(const std::string& path) { return std::filesystem::path(path).parent_path().string(); }

}  // namespace

bool IsStdout(const std::string& path) {
  struct stat named = {};
  struct stat out = {};
  return path == "-" || (stat(path.c_str(), &named) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
                         named.st_dev == out.st_dev && named.st_ino == out.st_ino);
}

SavedFile::SavedFile(const std::string& path) : name_(path == "-" ? "stdout" : path) {
  struct stat kind = {};
  if (IsStdout(path)) {
    fd_ = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
  } else if (stat(path.c_str(), &kind) == 0 && !S_ISREG(kind.st_mode)) {
    fd_ = open(path.c_str(), O_WRONLY | O_CLOEXEC);
  } else {
    std::error_code error;
    path_ = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);  // a link stays a link
    errno = error.value();
    if (!error) fd_ = OpenBeside();
  }
  if (fd_ < 0) opened_ = Failed();
}

SavedFile::~SavedFile() {
  if (fd_ >= 0) close(fd_);
  if (part_exists_) unlink(part_.c_str());
  part_to_remove = nullptr;
}

// A file without a name vanishes even after kill -9. Not every file system has those.
int SavedFile::OpenBeside() {
  part_ = absl::StrCat(path_, ".part-", getpid());
  RemoveAtSignal(part_);
  const bool can_be_named = access("/proc/self/fd", F_OK) == 0;
  const int nameless = can_be_named ? open(FolderOf(path_).c_str(), O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600) : -1;
  if (nameless >= 0) return nameless;
  part_exists_ = true;
  return open(part_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
}

absl::Status SavedFile::Add(std::string_view bytes) {
  bytes_ += bytes.size();
  while (!bytes.empty()) {
    const ssize_t written = write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return Failed();
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

bool SavedFile::Rewind() {
  if (bytes_ != 0 && (path_.empty() || ftruncate(fd_, 0) != 0 || lseek(fd_, 0, SEEK_SET) != 0)) return false;
  bytes_ = 0;
  return true;
}

absl::StatusOr<std::string> SavedFile::KeepOld() {
  for (int number = 1;; ++number) {
    std::string kept = absl::StrCat(path_, ".kept-", number);
    if (link(path_.c_str(), kept.c_str()) == 0) return kept;
    if (errno == EEXIST || access(kept.c_str(), F_OK) == 0) continue;
    if (rename(path_.c_str(), kept.c_str()) == 0) return kept;  // not every file system has hard links
    return Failed();
  }
}

absl::Status SavedFile::Finish() {
  const bool synced = fsync(fd_) == 0 || (path_.empty() && errno == EINVAL);  // pipes have nothing to sync
  if (!synced) return Failed();
  if (path_.empty()) return absl::OkStatus();
  const std::string nameless = absl::StrCat("/proc/self/fd/", fd_);
  if (!part_exists_ && linkat(AT_FDCWD, nameless.c_str(), AT_FDCWD, part_.c_str(), AT_SYMLINK_FOLLOW) != 0) {
    return Failed();
  }
  part_exists_ = true;
  if (rename(part_.c_str(), path_.c_str()) != 0) return Failed();
  part_exists_ = false;
  const int folder = open(FolderOf(path_).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  absl::Status named = folder >= 0 && fsync(folder) == 0 ? absl::OkStatus() : Failed();
  if (folder >= 0) close(folder);
  return named;
}

absl::Status SavedFile::Failed() const { return absl::ErrnoToStatus(errno, absl::StrCat("write ", name_)); }

}  // namespace fila::cli
