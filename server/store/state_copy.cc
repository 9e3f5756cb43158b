#include "server/store/state_copy.h"

#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rocksdb/db.h"
#include "rocksdb/sst_file_writer.h"
#include "server/common/consensus/crc32c.h"
#include "server/queue/rows/rows.h"
#include "server/queue/views/views.h"
#include "server/store/chunk_reader.h"
#include "server/store/format_version.h"
#include "server/store/raw_store.h"
#include "server/store/rocks/read_failure.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_slice.h"
#include "server/store/rocks/rocks_status.h"
#include "server/store/rocks/rocks_version.h"
#include "server/store/state_reader.h"
#include "server/store/tables/snapshot_table.h"
#include "server/store/tables/spill.h"

namespace fila::store {
namespace {

constexpr size_t kReadaheadBytes = size_t{2} << 20;
// Limits one file of the copy. Its writer keeps the file's index and filter in memory until the file is complete.
constexpr uint64_t kFileBytesMax = uint64_t{64} << 20;
constexpr size_t kVarintBytesMax = 10;

void Extend(StateTotals* totals, std::string_view chunk, uint64_t rows) {
  totals->rows += rows;
  totals->crc = Crc32c(chunk, totals->crc);
}

class RocksStateReader final : public StateReader {
 public:
  RocksStateReader(rocksdb::DB* db, DamageAlarm* alarm) : db_(db), alarm_(alarm), snapshot_(db->GetSnapshot()) {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_;
    options.total_order_seek = true;
    options.fill_cache = false;  // keep the rows that calls need in the cache
    options.readahead_size = kReadaheadBytes;
    rows_.reset(db->NewIterator(options));
  }
  ~RocksStateReader() override {
    rows_.reset();
    db_->ReleaseSnapshot(snapshot_);
  }

  // Reads the snapshot's applied index and configuration.
  absl::Status Begin() {
    std::string key, value;
    if (Get(queue::KindKey(queue::RowKind::kMeta, &key), &value)) {
      const queue::MetaRow meta = queue::DecodeMeta(value);
      applied_ = meta.applied;
      task_count_ = meta.task_count;
      queue::DueKey(queue::RowKind::kForgetDue, 0, 0, &forgotten_from_);
      queue::DueKey(queue::RowKind::kForgetDue, meta.forgotten_until_us(), 0, &forgotten_to_);
    }
    if (Get(queue::KindKey(queue::RowKind::kConfiguration, &key), &value)) {
      configuration_ = queue::DecodeConfiguration(value);
    }
    rows_->SeekToFirst();
    return Checked(failed_);
  }

  const queue::AppliedState& applied() const override { return applied_; }
  const Configuration& configuration() const override { return configuration_; }
  uint64_t task_count() const override { return task_count_; }
  const StateTotals& totals() const override { return totals_; }

  absl::StatusOr<std::string> Next() override {
    std::string chunk;
    uint64_t count = 0;
    for (; rows_->Valid(); rows_->Next()) {
      if (IsForgotten(ToView(rows_->key()))) continue;
      const size_t bytes = rows_->key().size() + rows_->value().size() + 2 * kVarintBytesMax;
      if (!chunk.empty() && chunk.size() + bytes > kChunkBytesMax) break;
      queue::RowWriter row(&chunk);
      row.String(ToView(rows_->key()));
      row.String(ToView(rows_->value()));
      ++count;
    }
    if (!rows_->status().ok()) return Checked(rows_->status());
    Extend(&totals_, chunk, count);
    return chunk;
  }

 private:
  absl::Status Checked(const rocksdb::Status& read) {
    return alarm_ == nullptr ? ToStatus(read, "read") : alarm_->Note(ToStatus(read, "read"));
  }

  // The store drops whole files of these rows. That can bring back rows of older files, on each node others.
  bool IsForgotten(std::string_view key) const { return key >= forgotten_from_ && key < forgotten_to_; }

  bool Get(std::string_view key, std::string* value) {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_;
    const rocksdb::Status status = db_->Get(options, ToSlice(key), value);
    if (!status.ok() && !status.IsNotFound()) failed_ = status;
    return status.ok();
  }

  rocksdb::DB* const db_;
  DamageAlarm* const alarm_;
  const rocksdb::Snapshot* const snapshot_;
  std::unique_ptr<rocksdb::Iterator> rows_;
  queue::AppliedState applied_;
  uint64_t task_count_ = 0;
  std::string forgotten_from_;
  std::string forgotten_to_;
  Configuration configuration_;
  StateTotals totals_;
  rocksdb::Status failed_;
};

// Rows arrive in order, so they can go straight into files for RocksDB to ingest, without memtable or compaction.
class RocksStateWriter final : public StateWriter {
 public:
  explicit RocksStateWriter(std::string directory) : directory_(std::move(directory)), options_(MakeRocksOptions()) {
    options_.compression_per_level.clear();
    options_.compression = rocksdb::kLZ4Compression;
  }

  absl::Status Add(std::string_view chunk) override {
    uint64_t rows = 0;
    absl::Status read = chunks_.Read(chunk, [&](std::string_view key, std::string_view value) {
      ++rows;
      return Put(key, value);
    });
    if (!read.ok()) return read;
    Extend(&totals_, chunk, rows);
    return absl::OkStatus();
  }

  absl::Status Finish(const StateTotals& totals, const queue::AppliedState& applied) override {
    if (totals.rows != totals_.rows) {
      return absl::DataLossError(
          absl::StrCat("the copied task state has ", totals_.rows, " rows instead of ", totals.rows));
    }
    if (totals != totals_) return absl::DataLossError("the copied task state has a wrong checksum");
    if (absl::Status ended = EndFile(); !ended.ok()) return ended;
    rocksdb::Options options = MakeRocksOptions();
    options.error_if_exists = true;
    std::unique_ptr<rocksdb::DB> db;
    if (rocksdb::Status status = OpenRocks(RocksAccess::kWrite, options, directory_, &db); !status.ok()) {
      return ToStatus(status, "open");
    }
    if (absl::Status added = AddFiles(files_, db.get()); !added.ok()) return added;
    const SnapshotTable view(db.get());
    uint64_t format = 0;
    if (absl::Status read = TryReading([&] { format = FormatOf(view); }); !read.ok()) return read;
    if (format != 0 && !IsCurrentFormat(format)) return absl::OkStatus();  // its rows can't be read before a migration
    queue::AppliedState found;
    if (absl::Status read = TryReading([&] { found = queue::ReadApplied(view); }); !read.ok()) return read;
    if (found != applied) {
      return absl::DataLossError(
          absl::StrCat("the copied task state is at index ", found.index, " instead of ", applied.index));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Put(std::string_view key, std::string_view value) {
    if (file_ && file_->FileSize() >= kFileBytesMax) {
      if (absl::Status ended = EndFile(); !ended.ok()) return ended;
    }
    if (!file_) {
      files_.push_back(absl::StrCat(directory_, "/incoming-", files_.size(), ".sst"));
      file_ = NewFileWriter(options_);
      const rocksdb::Status status = file_->Open(files_.back());
      if (!status.ok()) return ToStatus(status, "write");
    }
    return ToStatus(file_->Put(ToSlice(key), ToSlice(value)), "write");
  }

  absl::Status EndFile() {
    if (!file_) return absl::OkStatus();
    const rocksdb::Status status = file_->Finish();
    file_.reset();
    return ToStatus(status, "write");
  }

  const std::string directory_;
  rocksdb::Options options_;
  std::unique_ptr<rocksdb::SstFileWriter> file_;
  std::vector<std::string> files_;
  ChunkReader chunks_;
  StateTotals totals_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<StateReader>> ReadState(rocksdb::DB* db, DamageAlarm* alarm) {
  auto reader = std::make_unique<RocksStateReader>(db, alarm);
  if (absl::Status begun = reader->Begin(); !begun.ok()) return begun;
  return reader;
}

absl::StatusOr<std::unique_ptr<StateWriter>> StateWriter::Create(const std::string& directory) {
  std::error_code error;
  if (!std::filesystem::create_directory(directory, error)) {
    return absl::InternalError(absl::StrCat("create ", directory, ": ", error ? error.message() : "it already exists"));
  }
  // A default ACL of the data directory overrides the umask.
  std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  return std::make_unique<RocksStateWriter>(directory);
}

}  // namespace fila::store
