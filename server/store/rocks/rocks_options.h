// RocksDB's options, tuned for a queue, and for three nodes on one small machine.
#ifndef FILA_SERVER_STORE_ROCKS_ROCKS_OPTIONS_H_
#define FILA_SERVER_STORE_ROCKS_ROCKS_OPTIONS_H_

#include <cstddef>

#include "rocksdb/db.h"
#include "rocksdb/options.h"

namespace fila::store {

// For data, index and filter blocks together. RocksDB's memtables stay empty, because rows arrive in files (spill.h).
inline constexpr size_t kBlockCacheBytes = size_t{32} << 20;
// It grows from about 13 million task ids on, and reaches this with 140 million.
inline constexpr size_t kBlockCacheBytesMax = size_t{256} << 20;

rocksdb::Options MakeRocksOptions();

// Makes the cache large enough for all filters, and no larger. Call this when files were added.
void FitCache(rocksdb::DB* db);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_ROCKS_OPTIONS_H_
