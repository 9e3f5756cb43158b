// For the versions of RocksDB that would lose their MANIFEST on a full disk (LosesManifestOnFullDisk). They report the
// failed write as another kind of error, or not at all, so RocksErrors can't stop them in time.
#ifndef FILA_SERVER_STORE_MANIFEST_GUARD_H_
#define FILA_SERVER_STORE_MANIFEST_GUARD_H_

#include <memory>

#include "rocksdb/file_system.h"

namespace fila::store {

// Works like `files`, except that a failed write to a MANIFEST ends the process before RocksDB hears of it.
std::shared_ptr<rocksdb::FileSystem> GuardManifests(const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_MANIFEST_GUARD_H_
