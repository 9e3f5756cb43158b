// Each file of the store says which kinds of rows it has. RocksDB searches every file of level 0 for each scan,
// whatever its keys are, and most of those files have other kinds.
#ifndef FILA_SERVER_STORE_ROCKS_FILE_KINDS_H_
#define FILA_SERVER_STORE_ROCKS_FILE_KINDS_H_

#include <memory>

#include "rocksdb/options.h"
#include "rocksdb/table_properties.h"

namespace fila::store {

// For the options of whoever writes files.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NoteKindsOfFiles();

// For an iterator that stays within one kind. It still reads the files of older builds, which don't say what they have.
rocksdb::ReadOptions ReadingOnly(char kind);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_FILE_KINDS_H_
