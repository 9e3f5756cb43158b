#include "server/migration/files.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "server/journal/data_directory.h"

namespace fila::migration {

namespace fs = std::filesystem;

std::string WorkFolder(const std::string& data_dir) { return absl::StrCat(data_dir, "/", journal::kMigrationFolder); }

bool Exists(const std::string& path) {
  std::error_code error;
  return fs::exists(path, error) || error;  // if it can't be told, using it will fail
}

absl::Status MakeFolder(const std::string& path) {
  std::error_code error;
  fs::create_directories(path, error);
  if (error) return absl::ErrnoToStatus(error.value(), absl::StrCat("create ", path));
  fs::permissions(path, fs::perms::owner_all, error);  // a default ACL of the data directory overrides the umask
  return absl::OkStatus();
}

absl::Status RemoveFolder(const std::string& path) {
  std::error_code error;
  fs::remove_all(path, error);
  return error ? absl::ErrnoToStatus(error.value(), absl::StrCat("remove ", path)) : absl::OkStatus();
}

absl::Status Move(journal::Disk& disk, const std::string& from, const std::string& to) {
  absl::Status done = disk.Rename(from, to);
  if (done.ok()) done = disk.SyncDirectory(fs::path(to).parent_path().string());
  if (done.ok()) done = disk.SyncDirectory(fs::path(from).parent_path().string());
  return done;
}

uint64_t FolderBytes(const std::string& path) {
  uint64_t bytes = 0;
  std::error_code error;
  for (const auto& item : fs::recursive_directory_iterator(path, error)) {
    const uint64_t size = item.file_size(error);
    if (!error) bytes += size;
  }
  return bytes;
}

}  // namespace fila::migration
