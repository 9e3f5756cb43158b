// Catches the failed writes to a MANIFEST that would cost data, and that RocksErrors can't recognize in time.
#ifndef FILA_SERVER_STORE_ROCKS_MANIFEST_GUARD_H_
#define FILA_SERVER_STORE_ROCKS_MANIFEST_GUARD_H_

#include <memory>

#include "rocksdb/file_system.h"
#include "server/store/rocks/rocks_version.h"

namespace fila::store {

// Works like `files`, except that a failed write to a MANIFEST ends the process before RocksDB hears of it:
// - after a record that is written but not synced. RocksDB would fail that record too and delete its files, but the
//   next start would read it.
// - always, if `version` LosesManifestOnFullDisk. It would report another kind of error, or none.
std::shared_ptr<rocksdb::FileSystem> GuardManifests(const std::shared_ptr<rocksdb::FileSystem>& files,
                                                    RocksVersion version);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_MANIFEST_GUARD_H_
