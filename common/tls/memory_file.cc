#include "common/tls/memory_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"

namespace fila {
namespace {

std::string PathOfDescriptor(int descriptor) { return absl::StrCat("/proc/self/fd/", descriptor); }

}  // namespace

absl::Status MemoryFile::Replace(absl::string_view text) {
  const int fresh = memfd_create("fila-tls", MFD_CLOEXEC);
  if (fresh < 0) return absl::ErrnoToStatus(errno, "memfd_create");
  const auto closer = absl::MakeCleanup([fresh] { close(fresh); });
  while (!text.empty()) {
    const ssize_t written = write(fresh, text.data(), text.size());
    if (written < 0) return absl::ErrnoToStatus(errno, "write");
    text.remove_prefix(static_cast<size_t>(written));
  }
  const timespec version{.tv_sec = ++versions_, .tv_nsec = 0};
  if (futimens(fresh, std::array{version, version}.data()) != 0) return absl::ErrnoToStatus(errno, "futimens");
  if (descriptor_ >= 0) {
    return dup3(fresh, descriptor_, O_CLOEXEC) < 0 ? absl::ErrnoToStatus(errno, "dup3") : absl::OkStatus();
  }
  const int reader = open(PathOfDescriptor(fresh).c_str(), O_RDONLY | O_CLOEXEC);
  if (reader < 0) return absl::ErrnoToStatus(errno, "/proc/self/fd");
  descriptor_ = reader;
  return absl::OkStatus();
}

std::string MemoryFile::path() const { return descriptor_ < 0 ? "" : PathOfDescriptor(descriptor_); }

}  // namespace fila
