// All disk operations of the journal in one place. So errors have the same format everywhere, and tests can inject
// failures.
#ifndef FILA_SERVER_JOURNAL_DISK_H_
#define FILA_SERVER_JOURNAL_DISK_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace fila::journal {

// Owns a file descriptor and closes it. Movable.
class File {
 public:
  File() = default;
  File(int fd, std::string path);
  File(File&& other) noexcept;
  File& operator=(File&& other) noexcept;
  ~File();

  // `flags` are those of open(2). New files get mode 0640.
  static absl::StatusOr<File> Open(const std::string& path, int flags);

  int fd() const { return fd_; }
  const std::string& path() const { return path_; }
  void Renamed(std::string path) { path_ = std::move(path); }
  absl::StatusOr<uint64_t> Size() const;

  // Reads `size` bytes, or fewer at the end of the file. Thread-safe.
  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* into, size_t size) const;

  // Drops the file's first `bytes` (0: all) from the page cache, so that the next read comes from the disk.
  void DropCache(uint64_t bytes = 0) const;

 private:
  int fd_ = -1;
  std::string path_;
};

// Every operation that reads or changes the disk. Thread-safe; tests override it to inject failures. A full disk gives
// RESOURCE_EXHAUSTED.
class Disk {
 public:
  static Disk& Real();

  virtual ~Disk() = default;
  // Like File::ReadAt.
  virtual absl::StatusOr<size_t> Read(const File& file, uint64_t offset, char* into, size_t size);
  virtual absl::Status Write(const File& file, uint64_t offset, std::string_view bytes);
  virtual absl::Status Sync(const File& file);  // fdatasync
  virtual absl::Status SyncDirectory(const std::string& path);
  virtual absl::Status Remove(const std::string& path);  // OK if it does not exist
  virtual absl::Status Rename(const std::string& from, const std::string& to);
};

// Writes zeros from `begin` to `end` with a small buffer, and syncs them.
absl::Status WriteZeros(Disk& disk, const File& file, uint64_t begin, uint64_t end);

// An error for errno: "OPERATION PATH: description".
absl::Status ErrnoStatus(const char* operation, const std::string& path);

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_DISK_H_
