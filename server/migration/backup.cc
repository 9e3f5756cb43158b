#include "server/migration/backup.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/common/log.h"
#include "server/migration/files.h"
#include "server/migration/task_state.h"
#include "server/queue/rows/row_bytes.h"
#include "server/queue/rows/rows.h"
#include "server/store/format_version.h"
#include "server/store/raw_store.h"
#include "server/store/store.h"

namespace fila::migration {
namespace {

// 0 if other rows have it.
int64_t LastEntryTimeIn(std::string_view rows) {
  std::string meta_key;
  queue::KindKey(queue::RowKind::kMeta, &meta_key);
  for (queue::RowReader reader(rows); !reader.empty();) {
    const bool is_meta = reader.String() == meta_key;
    const std::string_view value = reader.String();
    if (is_meta) return queue::DecodeMeta(value).applied.cluster_time_us;
  }
  return 0;
}

absl::Status Unpack(store::SnapshotFile& backup, const std::string& directory) {
  const absl::StatusOr<std::unique_ptr<store::RawWriter>> writer = store::RawWriter::Create(directory);
  if (!writer.ok()) return writer.status();
  while (true) {
    const absl::StatusOr<std::string> rows = backup.Next();
    if (!rows.ok()) return rows.status();
    if (rows->empty()) return (*writer)->Finish();
    for (queue::RowReader reader(*rows); !reader.empty();) {
      const std::string_view key = reader.String();
      if (absl::Status put = (*writer)->Put(key, reader.String()); !put.ok()) return put;
    }
  }
}

absl::Status Pack(const std::string& directory, storage::v1::SnapshotHeader header, const std::string& path) {
  const auto store = store::Store::Open({.directory = directory, .read_only = true});
  if (!store.ok()) return store.status();
  absl::StatusOr<std::unique_ptr<store::StateReader>> state = (*store)->CopyState();
  if (!state.ok()) return state.status();
  const absl::StatusOr<journal::File> file = journal::File::Open(path, O_WRONLY | O_CREAT | O_EXCL);
  if (!file.ok()) return file.status();
  // With an id of its own, its parts never mix with those that another version restores from the same backup.
  header.set_snapshot_id(absl::StrCat(header.snapshot_id(), "-format", store::kFormatVersion));
  header.set_format(store::kFormatVersion);
  store::SnapshotWriter writer(*std::move(state), std::move(header));
  for (uint64_t offset = 0;;) {
    const absl::StatusOr<std::string> bytes = writer.Next();
    if (!bytes.ok() || bytes->empty()) return bytes.status();
    if (absl::Status wrote = journal::Disk::Real().Write(*file, offset, *bytes); !wrote.ok()) return wrote;
    offset += bytes->size();
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<store::SnapshotFile>> OpenBackup(const std::string& path) {
  absl::StatusOr<std::unique_ptr<store::SnapshotFile>> file = store::SnapshotFile::Open(path);
  if (!file.ok()) return file;
  if (const auto steps = StoreSteps((*file)->header().format(), path); !steps.ok()) return steps.status();
  const bool has_clocks = (*file)->header().cluster_time_us() != 0;
  const bool is_readable = store::IsCurrentFormat((*file)->header().format());  // without a migration
  int64_t last_entry_us = 0;
  while (true) {
    const absl::StatusOr<std::string> rows = (*file)->Next();
    if (!rows.ok()) return rows.status();
    if (rows->empty()) break;
    if (!has_clocks && is_readable) last_entry_us = std::max(last_entry_us, LastEntryTimeIn(*rows));
  }
  file = store::SnapshotFile::Open(path);
  if (file.ok() && !has_clocks) (*file)->AssumeTime(last_entry_us);
  return file;
}

absl::StatusOr<std::unique_ptr<store::SnapshotFile>> MigrateBackup(std::unique_ptr<store::SnapshotFile> backup,
                                                                   const std::string& data_dir) {
  const absl::StatusOr<std::vector<StoreStep>> steps = StoreSteps(backup->header().format(), "the backup");
  if (!steps.ok()) return steps.status();
  if (steps->empty()) return backup;
  LOG(INFO) << "migration_started of=backup store_format=" << backup->header().format();
  const std::string work = WorkFolder(data_dir);
  absl::Status done = MakeFolder(work);
  if (done.ok()) done = Unpack(*backup, work + "/unpacked");
  if (done.ok()) done = MigrateStore(work + "/unpacked", work + "/migrated", *steps);
  if (done.ok()) done = RemoveFolder(work + "/unpacked");
  if (done.ok()) done = Pack(work + "/migrated", backup->header(), work + "/backup");
  // An open file outlives its name.
  absl::StatusOr<std::unique_ptr<store::SnapshotFile>> migrated =
      done.ok() ? store::SnapshotFile::Open(work + "/backup") : done;
  done = migrated.status();
  done.Update(RemoveFolder(work));
  if (!done.ok()) {
    return absl::Status(done.code(), absl::StrCat("can't migrate the backup: ", done.message(),
                                                  ". The backup is unchanged: fix the cause and start again"));
  }
  LOG(INFO) << "migration_done of=backup";
  return migrated;
}

}  // namespace fila::migration
