// Preloaded into a node, this library makes its disk fail: writes and syncs below the data directory hang or return
// errors. The chaos run chooses the fault through disk_fault.h. It also holds background jobs (job_gate.h). Works
// without root.
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "tests/chaos/disk_fault.h"
#include "tests/chaos/job_gate.h"

namespace {

using fila::chaos::DiskFault;

constexpr int kPollIntervalMs = 10;
constexpr off_t kLargePayloadBytes = 1 << 20;

// The function that this library replaces.
template <typename Function>
Function Real(const char* name, Function) {
  return reinterpret_cast<Function>(dlsym(RTLD_NEXT, name));
}
#define REAL(name) static const auto real = Real(#name, &::name)

std::string_view Root() {
  static const char* const root = getenv(fila::chaos::kDiskRoot);
  return root == nullptr ? "" : root;
}

const volatile DiskFault* MapFault() {
  static constexpr DiskFault kHealthy = DiskFault::kNone;
  const int file = open((std::string(Root()) + fila::chaos::kDiskFaultSuffix).c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return &kHealthy;
  void* const fault = mmap(nullptr, sizeof(DiskFault), PROT_READ, MAP_SHARED, file, 0);
  close(file);
  return fault == MAP_FAILED ? &kHealthy : static_cast<DiskFault*>(fault);
}

DiskFault CurrentFault() {
  static const volatile DiskFault* const fault = MapFault();
  return *fault;
}

bool IsBelowRoot(std::string_view path) {
  return path.starts_with(Root()) && path.substr(Root().size()).starts_with('/');
}

// Whether the file is below the root, and its path contains `part`.
bool IsOnDisk(int file, std::string_view part = "") {
  char link[64];
  char path[4096];
  snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
  const ssize_t size = readlink(link, path, sizeof(path));
  const std::string_view name(path, size > 0 ? static_cast<size_t>(size) : 0);
  return IsBelowRoot(name) && name.find(part) != std::string_view::npos;
}

// The current fault of the file's disk. Blocks while the disk hangs.
DiskFault FaultOf(int file) {
  const int error = errno;
  DiskFault fault = CurrentFault();
  if (fault != DiskFault::kNone && !IsOnDisk(file)) fault = DiskFault::kNone;
  for (; fault == DiskFault::kHangs; fault = CurrentFault()) poll(nullptr, 0, kPollIntervalMs);
  errno = error;
  return fault;
}

// On a full disk a file can be overwritten but cannot grow.
bool HasRoom(int file, off_t end) {
  const DiskFault fault = FaultOf(file);
  if (fault != DiskFault::kFull && fault != DiskFault::kOverQuota) return true;
  struct stat info;
  if (fstat(file, &info) == 0 && end <= info.st_size) return true;
  errno = fault == DiskFault::kFull ? ENOSPC : EDQUOT;
  return false;
}

// RocksDB links the files that it adds, and then syncs the record that names them.
thread_local bool linked = false;

bool CanSync(int file) {
  const DiskFault fault = FaultOf(file);
  const bool adds_files = linked && IsOnDisk(file, "/MANIFEST");
  if (adds_files) linked = false;
  const bool full = fault == DiskFault::kFullAtSync || (fault == DiskFault::kFullAtManifestSync && adds_files);
  if (fault != DiskFault::kFailsSync && !full) return true;
  errno = full ? ENOSPC : EIO;
  return false;
}

void PassGate(const char* gate) {
  const int error = errno;
  if (const int file = open((std::string(Root()) + gate).c_str(), O_WRONLY | O_APPEND | O_CLOEXEC); file >= 0) {
    struct stat info;
    if (write(file, "+", 1) != 1) abort();
    while (fstat(file, &info) == 0 && info.st_nlink > 0) poll(nullptr, 0, kPollIntervalMs);
    close(file);
  }
  errno = error;
}

const char* GateOfThisReader() {
  char name[16] = "";
  prctl(PR_GET_NAME, name);
  const std::string_view thread = name;
  if (thread == "fila:digest") return fila::chaos::kDigestGate;
  if (thread == "fila:care") return fila::chaos::kFileCheckGate;
  return thread.starts_with("rocksdb") ? fila::chaos::kCompactionGate : fila::chaos::kSendGate;
}

int Fail(int error) {
  errno = error;
  return -1;
}

}  // namespace

extern "C" {

ssize_t write(int file, const void* bytes, size_t size) {
  REAL(write);
  return HasRoom(file, lseek(file, 0, SEEK_CUR) + static_cast<off_t>(size)) ? real(file, bytes, size) : -1;
}

ssize_t pwrite(int file, const void* bytes, size_t size, off_t offset) {
  REAL(pwrite);
  return HasRoom(file, offset + static_cast<off_t>(size)) ? real(file, bytes, size, offset) : -1;
}

int ftruncate(int file, off_t size) noexcept {
  REAL(ftruncate);
  return HasRoom(file, size) ? real(file, size) : -1;
}

int fallocate(int file, int mode, off_t offset, off_t size) {
  REAL(fallocate);
  return HasRoom(file, offset + size) ? real(file, mode, offset, size) : -1;
}

int fsync(int file) {
  REAL(fsync);
  return CanSync(file) ? real(file) : -1;
}

int fdatasync(int file) {
  REAL(fdatasync);
  return CanSync(file) ? real(file) : -1;
}

ssize_t pread(int file, void* bytes, size_t size, off_t offset) {
  REAL(pread);
  const bool later_payload = std::min(offset, static_cast<off_t>(size)) >= kLargePayloadBytes;
  if (later_payload && IsOnDisk(file, "/store/")) PassGate(GateOfThisReader());
  const bool fails = CurrentFault() == DiskFault::kFailsTableReads && IsOnDisk(file, "/store/");
  return fails ? Fail(EIO) : real(file, bytes, size, offset);
}

int link(const char* from, const char* to) noexcept {
  REAL(link);
  linked = true;
  PassGate(fila::chaos::kSpillGate);
  return CurrentFault() == DiskFault::kNoHardLinks && IsBelowRoot(to) ? Fail(EPERM) : real(from, to);
}

int flock(int file, int operation) noexcept {
  REAL(flock);
  const bool refused = CurrentFault() == DiskFault::kLocksLikeNfs && (operation & LOCK_EX) != 0 &&
                       (fcntl(file, F_GETFL) & O_ACCMODE) == O_RDONLY;
  return refused ? Fail(EBADF) : real(file, operation);
}

int statvfs(const char* path, struct statvfs* info) noexcept {
  REAL(statvfs);
  const int result = real(path, info);
  if (CurrentFault() == DiskFault::kFull && path == Root()) info->f_bavail = info->f_bfree = 0;
  return result;
}

}  // extern "C"
