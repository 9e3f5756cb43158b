#include "server/store/rocks/rocks_open.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "server/store/rocks/reserve.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_status.h"
#include "server/store/rocks/rocks_version.h"

namespace fila::store {
namespace {

// RocksDB would take a database without its file CURRENT for a new one, and delete the other files.
absl::Status CheckExists(const std::string& directory) {
  const std::string current = directory + "/CURRENT";
  std::error_code error;
  if (std::filesystem::exists(current, error)) return absl::OkStatus();
  if (error) return absl::FailedPreconditionError(absl::StrCat("can't read ", current, ": ", error.message()));
  for (const auto& file : std::filesystem::directory_iterator(directory, error)) {
    if (file.path().extension() == ".sst")
      return absl::DataLossError(absl::StrCat("task state: ", current, " is missing"));
  }
  return absl::NotFoundError(absl::StrCat("no task state in ", directory));
}

}  // namespace

absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenToRead(const std::string& directory) {
  if (absl::Status exists = CheckExists(directory); !exists.ok()) return exists;
  std::unique_ptr<rocksdb::DB> db;
  const rocksdb::Status opened = OpenRocks(RocksAccess::kRead, MakeRocksOptions(), directory, &db);
  if (!opened.ok()) return ToStatus(opened, absl::StrCat("open ", directory));
  return db;
}

absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenToWrite(const std::string& directory,
                                                         const rocksdb::Options& options) {
  if (absl::Status exists = CheckExists(directory); !exists.ok() && !absl::IsNotFound(exists)) return exists;
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return absl::ErrnoToStatus(error.value(), absl::StrCat("task state: create ", directory));
  if (absl::Status room = MakeRoomToOpen(directory); !room.ok()) return room;
  std::unique_ptr<rocksdb::DB> db;
  const rocksdb::Status opened = OpenRocks(RocksAccess::kWrite, options, directory, &db);
  if (!opened.ok()) return ToStatus(opened, "open");
  FitCache(db.get());
  return db;
}

}  // namespace fila::store
