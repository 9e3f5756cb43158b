// Opens the RocksDB database of a task state.
#ifndef FILA_SERVER_STORE_ROCKS_ROCKS_OPEN_H_
#define FILA_SERVER_STORE_ROCKS_ROCKS_OPEN_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "rocksdb/db.h"

namespace fila::store {

// Changes nothing on disk. NOT_FOUND: there is no database, or its creation was interrupted.
absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenToRead(const std::string& directory);

// Creates the database if there is none. RESOURCE_EXHAUSTED: the disk is almost full.
absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenToWrite(const std::string& directory, const rocksdb::Options& options);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_ROCKS_OPEN_H_
