// Writes buffered rows to disk.
#ifndef FILA_SERVER_STORE_TABLES_SPILL_H_
#define FILA_SERVER_STORE_TABLES_SPILL_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rocksdb/db.h"
#include "rocksdb/sst_file_writer.h"
#include "server/store/tables/row_buffer.h"

namespace fila::store {

// A buffer of about this size is written to disk. At twice this size, applying waits until the previous one is written.
inline constexpr size_t kBufferBytesMax = size_t{32} << 20;
// All nodes apply the same entries. If their buffers were full at the same moment, a majority would be slow together.
constexpr size_t SpillBytesOf(uint32_t node_id) {
  constexpr std::array<size_t, 5> kPercents = {100, 97, 109, 88, 103};
  return kBufferBytesMax * kPercents[node_id % kPercents.size()] / 100;
}

// Writes the rows to files and adds these to the database, all or nothing. Synced on return. One thread.
//
// Large groups of rows of one queue have files of their own. A queue's new tasks come after its earlier ones, so
// RocksDB can place their files at the lowest level at once, and compaction never has to rewrite them.
absl::Status Spill(const RowBuffer& rows, const std::string& directory, rocksdb::DB* db);

// Writes a file for AddFiles, and leaves it in the system's file cache. Workers soon ask for most of its tasks, and all
// queues wait while one of them is read from the disk.
std::unique_ptr<rocksdb::SstFileWriter> NewFileWriter(const rocksdb::Options& options);

// Moves finished files into the database, all or nothing. Without hard links, it copies them.
absl::Status AddFiles(const std::vector<std::string>& paths, rocksdb::DB* db);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_TABLES_SPILL_H_
