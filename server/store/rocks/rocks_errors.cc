#include "server/store/rocks/rocks_errors.h"

#include <unistd.h>

#include <string>

#include "absl/strings/match.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/store/rocks/rocks_status.h"
#include "server/store/rocks/rocks_version.h"

namespace fila::store {

void EndForManifest(const rocksdb::Status& error) {
  LOG(ERROR) << "node_failed part=store reason=" << Quoted(error.ToString());
  _exit(1);
}

void RocksErrors::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  const absl::Status status = ToStatus(*error, "compact");
  const std::string text = error->ToString();
  const bool full = absl::IsResourceExhausted(status);
  // After a failed write to its MANIFEST, RocksDB deletes the new files. If the MANIFEST names them already, the store
  // can't be opened again, unless the process ends first. Only a record that found no room is surely incomplete; a sync
  // can report a full disk too, after the whole record was written.
  const bool unwritten = full && (absl::StrContains(text, "While appending to file") ||
                                  absl::StrContains(text, "While open a file for appending"));
  const bool in_manifest = reason == rocksdb::BackgroundErrorReason::kManifestWrite ||
                           reason == rocksdb::BackgroundErrorReason::kManifestWriteNoWAL;
  if (in_manifest && !unwritten) EndForManifest(*error);
  if (absl::IsDataLoss(status) && reason == rocksdb::BackgroundErrorReason::kCompaction) {
    compaction_blocked_ = true;
    alarm_.Note(status).IgnoreError();
    *error = rocksdb::Status::OK();
  } else if (full && CannotResume(kRocksVersion) && error->severity() > rocksdb::Status::Severity::kSoftError) {
    // Only the call or the compaction fails. The next one starts a new MANIFEST if the old one had no room.
    if (in_manifest) deletions_disabled_ = true;
    *error = rocksdb::Status::OK();
  } else if (full && !error->IsNoSpace()) {
    // RocksDB takes a full quota for a fatal error, after which it can't resume.
    *error = rocksdb::Status(rocksdb::Status::NoSpace(text), rocksdb::Status::Severity::kHardError);
  }
}

void RocksErrors::Resume(rocksdb::DB* db) {
  if (deletions_disabled_.exchange(false)) EnableDeletions(db).PermitUncheckedError();
  db->Resume().PermitUncheckedError();
}

}  // namespace fila::store
