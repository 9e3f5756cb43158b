// Converts RocksDB's errors.
#ifndef FILA_SERVER_STORE_ROCKS_ROCKS_STATUS_H_
#define FILA_SERVER_STORE_ROCKS_ROCKS_STATUS_H_

#include <string_view>

#include "absl/status/status.h"
#include "rocksdb/status.h"

namespace fila::store {

// DATA_LOSS: a file is damaged or missing, or the disk can't read it. RESOURCE_EXHAUSTED: the disk or a quota is full.
// PERMISSION_DENIED: a file belongs to another user. FAILED_PRECONDITION: another process has the directory open.
// INTERNAL: anything else. `what` is the failed operation.
absl::Status ToStatus(const rocksdb::Status& status, std::string_view what);

// Throws ReadFailure unless `status` is OK.
void RequireRead(const rocksdb::Status& status);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_ROCKS_STATUS_H_
