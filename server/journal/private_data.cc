#include "server/journal/private_data.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/journal/data_directory.h"
#include "server/journal/metadata_file.h"
#include "server/journal/segment.h"

namespace fila::journal {
namespace {

// As in docs/internals/journal.md.
constexpr auto kOwnNames =
    std::to_array<std::string_view>({"LOCK", "STOPPED", kMetadataName, kMetadataUnfinishedName, kJournalFolder,
                                     kStoreFolder, "store.copy", "store.old", kMigrationFolder});

bool IsOpenToOthers(const std::string& path) {
  struct stat info = {};
  return stat(path.c_str(), &info) == 0 && (info.st_mode & (S_IRWXG | S_IRWXO)) != 0;
}

std::vector<std::filesystem::path> EntriesOf(const std::string& folder) {
  std::vector<std::filesystem::path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; at != end; at.increment(error)) {
    entries.push_back(at->path());
  }
  return entries;
}

// Fails if others can reach `path` or something in it, provided that they can enter the folder above. No folder here
// protects the target of a link, so those are reported in `links`.
absl::Status CloseTree(const std::string& path, absl::Status* links) {
  struct stat info = {};
  if (lstat(path.c_str(), &info) != 0) return absl::OkStatus();  // the store has just deleted it
  if (S_ISLNK(info.st_mode)) {
    if (IsOpenToOthers(path)) {
      links->Update(absl::PermissionDeniedError(path + " is a link to something that is open to other users"));
    }
    return absl::OkStatus();
  }
  if (IsOpenToOthers(path)) std::ignore = fchmodat(AT_FDCWD, path.c_str(), info.st_mode & S_IRWXU, AT_SYMLINK_NOFOLLOW);
  absl::Status inside;
  if (S_ISDIR(info.st_mode)) {
    for (const std::filesystem::path& entry : EntriesOf(path)) inside.Update(CloseTree(entry, links));
  }
  // Look again, because some file systems ignore chmod without an error.
  if (!IsOpenToOthers(path)) return absl::OkStatus();
  if (S_ISDIR(info.st_mode)) return inside;
  return absl::PermissionDeniedError(absl::StrCat(path, " is open to other users, and this node can't change that"));
}

}  // namespace

absl::Status MakeDataPrivate(const std::string& path) {
  absl::Status inside;
  absl::Status links;
  bool shared = false;
  for (const std::filesystem::path& entry : EntriesOf(path)) {
    const std::string name = entry.filename();
    if (std::ranges::find(kOwnNames, name) != kOwnNames.end()) {
      inside.Update(CloseTree(entry, &links));
    } else if (name != "lost+found") {
      shared = true;
    }
  }
  struct stat info = {};
  if (!shared && IsOpenToOthers(path) && stat(path.c_str(), &info) == 0 && info.st_uid == geteuid()) {
    chmod(path.c_str(), info.st_mode & S_IRWXU);
  }
  return IsOpenToOthers(path) && !inside.ok() ? inside : links;
}

}  // namespace fila::journal
