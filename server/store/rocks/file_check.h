// Looks for damage in the files of an open database, one file at a time. It reads past RocksDB's cache and open files.
#ifndef FILA_SERVER_STORE_ROCKS_FILE_CHECK_H_
#define FILA_SERVER_STORE_ROCKS_FILE_CHECK_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rocksdb/db.h"

namespace fila::store {

// One thread; the database outlives this, and can change meanwhile.
class FileCheck {
 public:
  explicit FileCheck(rocksdb::DB* db) : db_(db) {}

  // Checks the next file, and returns its size. A round begins with the MANIFEST, and covers the files that it names
  // then. DATA_LOSS: the file is damaged or missing.
  absl::StatusOr<uint64_t> Next();
  // Whether the next call begins a round.
  bool round_over() const { return left_.empty(); }

 private:
  absl::Status CheckManifest();
  absl::Status CheckTable(const rocksdb::LiveFileMetaData& file);

  rocksdb::DB* const db_;
  std::vector<rocksdb::LiveFileMetaData> left_;
  std::set<std::string> checked_;  // in this round
  std::set<std::string> checked_before_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_FILE_CHECK_H_
