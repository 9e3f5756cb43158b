// RocksDB parses the properties of a table file before it checks their checksum. If the bit that announces a hash index
// has flipped there, a build with assertions, such as Debian's, aborts at every start.
#ifndef FILA_SERVER_STORE_ROCKS_TABLE_GUARD_H_
#define FILA_SERVER_STORE_ROCKS_TABLE_GUARD_H_

#include "rocksdb/env.h"

namespace fila::store {

// The default environment, except that opening such a file fails with Corruption. It also has the guard of
// manifest_guard.h. Never destroyed.
rocksdb::Env* GuardedEnv();

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_TABLE_GUARD_H_
