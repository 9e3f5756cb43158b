#include "server/store/raw_store.h"

#include <utility>

#include "server/queue/rows/row_bytes.h"
#include "server/store/rocks/read_failure.h"
#include "server/store/rocks/rocks_open.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_slice.h"
#include "server/store/rocks/rocks_status.h"
#include "server/store/tables/snapshot_table.h"

namespace fila::store {
namespace {

// The writer has two of these in memory.
constexpr size_t kRawBufferBytes = size_t{16} << 20;

class RocksRawReader final : public RawReader {
 public:
  explicit RocksRawReader(std::unique_ptr<rocksdb::DB> db)
      : db_(std::move(db)), rows_(db_.get()), format_(FormatOf(rows_)) {}

  uint64_t format() const override { return format_; }
  uint64_t rows_estimated() const override {
    uint64_t rows = 0;
    return db_->GetIntProperty("rocksdb.estimate-num-keys", &rows) ? rows : 0;
  }
  const queue::Table& rows() const override { return rows_; }

 private:
  const std::unique_ptr<rocksdb::DB> db_;
  const SnapshotTable rows_;
  const uint64_t format_;
};

class RocksRawWriter final : public RawWriter {
 public:
  explicit RocksRawWriter(std::unique_ptr<rocksdb::DB> db) : db_(std::move(db)) { options_.disableWAL = true; }

  absl::Status Put(std::string_view key, std::string_view value) override {
    return ToStatus(db_->Put(options_, ToSlice(key), ToSlice(value)), "write");
  }

  absl::Status Finish() override {
    rocksdb::Status done = db_->Flush({});
    if (done.ok()) done = db_->Close();
    db_.reset();
    return ToStatus(done, "write");
  }

 private:
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::WriteOptions options_;
};

}  // namespace

uint64_t FormatOf(const queue::Table& rows) {
  std::string bytes;
  return rows.Get(kFormatKey, &bytes) ? queue::RowReader(bytes).Varint() : 0;
}

absl::StatusOr<std::unique_ptr<RawReader>> RawReader::Open(const std::string& directory) {
  absl::StatusOr<std::unique_ptr<rocksdb::DB>> db = OpenToRead(directory);
  if (!db.ok()) return db.status();
  std::unique_ptr<RawReader> reader;
  const absl::Status read = TryReading([&] { reader = std::make_unique<RocksRawReader>(*std::move(db)); });
  if (!read.ok()) return read;
  return reader;
}

absl::StatusOr<std::unique_ptr<RawWriter>> RawWriter::Create(const std::string& directory) {
  rocksdb::Options options = MakeRocksOptions();
  options.error_if_exists = true;
  options.write_buffer_size = kRawBufferBytes;
  options.compression_per_level.clear();
  options.compression = rocksdb::kLZ4Compression;
  absl::StatusOr<std::unique_ptr<rocksdb::DB>> db = OpenToWrite(directory, options);
  if (!db.ok()) return db.status();
  return std::make_unique<RocksRawWriter>(*std::move(db));
}

}  // namespace fila::store
