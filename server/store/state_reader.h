// Reads a RocksStore's state for a copy.
#ifndef FILA_SERVER_STORE_STATE_READER_H_
#define FILA_SERVER_STORE_STATE_READER_H_

#include <memory>

#include "rocksdb/db.h"
#include "server/store/rocks/damage.h"
#include "server/store/state_copy.h"

namespace fila::store {

// Reads the current content of `db`. The reader holds a snapshot of it. It tells `alarm`, which outlives it, of damage.
absl::StatusOr<std::unique_ptr<StateReader>> ReadState(rocksdb::DB* db, DamageAlarm* alarm = nullptr);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_STATE_READER_H_
