#include "server/store/rocks/file_check.h"

#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rocksdb/sst_file_reader.h"
#include "server/store/rocks/rocks_open.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_status.h"

namespace fila::store {
namespace {

// A second reader of the MANIFEST can fail by chance, if it meets the moment when RocksDB replaces that file.
constexpr int kManifestAttempts = 2;

std::map<std::string, int> LevelsByFile(rocksdb::DB* db) {
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  std::map<std::string, int> levels;
  for (const rocksdb::LiveFileMetaData& file : files) levels[file.name] = file.level;
  return levels;
}

rocksdb::Status VerifyTable(const std::string& path, const rocksdb::Options& options) {
  rocksdb::SstFileReader reader(options);
  const rocksdb::Status opened = reader.Open(path);
  return opened.ok() ? reader.VerifyChecksum() : opened;
}

}  // namespace

absl::StatusOr<uint64_t> FileCheck::Next() {
  if (left_.empty()) {
    checked_before_ = std::exchange(checked_, {});
    db_->GetLiveFilesMetaData(&left_);
    if (absl::Status status = CheckManifest(); !status.ok()) return status;
    return 0;
  }
  const rocksdb::LiveFileMetaData file = std::move(left_.back());
  left_.pop_back();
  const absl::Status status = CheckTable(file);
  // Compaction may have deleted it.
  if (!status.ok() && LevelsByFile(db_).contains(file.name)) return status;
  return file.size;
}

// Does what the next start would do. A failure says nothing if the files have changed meanwhile.
absl::Status FileCheck::CheckManifest() {
  const std::map<std::string, int> before = LevelsByFile(db_);
  absl::Status status;
  for (int attempt = 0; attempt < kManifestAttempts; ++attempt) {
    status = OpenToRead(db_->GetName()).status();
    if (status.ok() || LevelsByFile(db_) != before) return absl::OkStatus();
  }
  return absl::IsNotFound(status) ? absl::DataLossError(status.message()) : status;
}

absl::Status FileCheck::CheckTable(const rocksdb::LiveFileMetaData& file) {
  const std::string path = db_->GetName() + file.name;
  // A new file is still in the file cache, which says nothing about what the disk has.
  rocksdb::Options options = MakeRocksOptions();
  options.use_direct_reads = !checked_before_.contains(file.name);
  checked_.insert(file.name);
  rocksdb::Status status = VerifyTable(path, options);
  const bool refused = status.IsNotSupported() || absl::StrContains(status.ToString(), "Invalid argument");
  if (refused) status = VerifyTable(path, MakeRocksOptions());  // not every file system reads directly
  return ToStatus(status, absl::StrCat("check ", path));
}

}  // namespace fila::store
