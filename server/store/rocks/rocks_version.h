// What differs between the versions of RocksDB: how a database is opened, and faults that would cost data.
#ifndef FILA_SERVER_STORE_ROCKS_ROCKS_VERSION_H_
#define FILA_SERVER_STORE_ROCKS_ROCKS_VERSION_H_

#include <memory>
#include <string>
#include <tuple>

#include "rocksdb/db.h"
#include "rocksdb/version.h"

namespace fila::store {

// Major, minor and patch.
using RocksVersion = std::tuple<int, int, int>;
inline constexpr RocksVersion kRocksVersion = {ROCKSDB_MAJOR, ROCKSDB_MINOR, ROCKSDB_PATCH};

// These versions take a new MANIFEST that found no room for the current one, and then delete the good one (fixed by
// RocksDB's pull request 12865). Ubuntu 24.04 has one of them.
constexpr bool LosesManifestOnFullDisk(RocksVersion version) {
  return version >= RocksVersion(8, 9, 0) && version < RocksVersion(9, 5, 0);
}

// After an error that stops writes, these resume only in part: IngestExternalFile then gives its first file the number
// 0. That fails an assertion; without assertions, each call uses the same file names. So they must never stop writes.
constexpr bool CannotResume(RocksVersion version) { return version < RocksVersion(8, 9, 0); }

// In these, closing a read-only instance deletes the writer's new files. FileCheck would do that in every round.
constexpr bool ReaderDeletesFiles(RocksVersion version) {
  return version >= RocksVersion(11, 1, 0) && version < RocksVersion(11, 6, 0) &&
         !(version >= RocksVersion(11, 1, 2) && version < RocksVersion(11, 2, 0));
}
static_assert(!ReaderDeletesFiles(kRocksVersion),
              "RocksDB 11.1.0, 11.1.1 and 11.2 to 11.5 can delete a node's tasks. Use 11.1.2, or 11.6 or later");

enum class RocksAccess { kRead, kWrite };

// RocksDB 7 opens only into a plain pointer, and RocksDB 11 only into a unique_ptr.
inline rocksdb::Status OpenRocks(RocksAccess access, const rocksdb::Options& options, const std::string& directory,
                                 std::unique_ptr<rocksdb::DB>* db) {
#if ROCKSDB_MAJOR >= 10
  std::unique_ptr<rocksdb::DB> opened;
#else
  rocksdb::DB* opened = nullptr;
#endif
  rocksdb::Status status = access == RocksAccess::kRead ? rocksdb::DB::OpenForReadOnly(options, directory, &opened)
                                                        : rocksdb::DB::Open(options, directory, &opened);
  *db = std::unique_ptr<rocksdb::DB>(std::move(opened));  // NOLINT(performance-move-const-arg): for the newer type
  return status;
}

// Undoes all that disabled the deletion of files. Only versions that CannotResume need this.
inline rocksdb::Status EnableDeletions(rocksdb::DB* db) {
#if ROCKSDB_MAJOR >= 9
  return db->EnableFileDeletions();
#else
  return db->EnableFileDeletions(/*force=*/true);
#endif
}

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_ROCKS_VERSION_H_
