#include "client/cli/cluster/node_disk.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/store/live_store.h"

namespace fila::cli {
namespace {

// Finds a node's data directory in `parent`. Empty if there is none.
std::string NodeDirectoryIn(const std::string& parent) {
  std::set<std::string> found;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(parent, error)) {
    if (std::filesystem::exists(entry.path() / "LOCK", error)) found.insert(entry.path().string());
  }
  return found.empty() ? "" : *found.begin();
}

absl::Status NoDirectory(const std::string& path, const absl::Status& status) {
  std::string text(status.message());
  if (absl::IsUnavailable(status)) text += ": the node is running; stop it first";
  if (const std::string inner = NodeDirectoryIn(path); absl::IsNotFound(status) && !inner.empty()) {
    absl::StrAppend(&text, "; ", inner, " is one");
  }
  return {status.code(), text};
}

}  // namespace

absl::StatusOr<NodeDisk> NodeDisk::Open(const std::string& path) {
  absl::StatusOr<journal::DataDirectory> directory = journal::DataDirectory::OpenForInspection(path);
  if (!directory.ok()) return NoDirectory(path, directory.status());
  const auto open = [](const std::string& at) { return store::Store::Open({.directory = at, .read_only = true}); };
  absl::StatusOr<std::unique_ptr<store::Store>> own = open(store::FindStore(directory->store_path()));
  if (!own.ok() && !absl::IsNotFound(own.status())) return own.status();
  // An incomplete copy can't be opened.
  absl::StatusOr<std::unique_ptr<store::Store>> copy = open(store::CopyDirectory(directory->store_path()));
  const LogIndex own_index = own.ok() ? (*own)->applied().index : 0;
  const LogIndex copy_index = copy.ok() ? (*copy)->applied().index : 0;
  RecoveredLog log;
  journal::JournalOptions options;
  options.directory = directory->path();
  options.read_only = true;
  options.state_index = std::max(own_index, copy_index);
  options.identities_from = std::max<LogIndex>(1, own_index);
  absl::StatusOr<std::unique_ptr<journal::Journal>> journal = journal::Journal::Open(options, &log);
  if (!journal.ok()) return journal.status();
  // Use the copy if the log continues from it, and not from the node's own state. The node will do the same at its next
  // start.
  auto& state = store::FollowsCopy(log.first_index, own_index, copy_index) ? copy : own;
  return NodeDisk{.directory = *std::move(directory),
                  .store = state.ok() ? *std::move(state) : nullptr,
                  .journal = *std::move(journal),
                  .log = std::move(log)};
}

}  // namespace fila::cli
