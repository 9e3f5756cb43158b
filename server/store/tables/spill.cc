#include "server/store/tables/spill.h"

#include <filesystem>
#include <span>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rocksdb/convenience.h"
#include "server/queue/rows/rows.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_slice.h"
#include "server/store/rocks/rocks_status.h"

namespace fila::store {
namespace {

using Rows = std::span<const std::pair<std::string_view, BufferedRow>>;

// More rows than this of one kind and queue get a file of their own.
constexpr size_t kOwnFileBytes = size_t{256} << 10;
// A file ends where the disk has more than this between two of its rows.
constexpr uint64_t kGapBytesMax = uint64_t{64} << 20;
// A larger row goes to its file without another copy.
constexpr size_t kWriteBufferBytes = size_t{64} << 10;

bool IsLine(std::string_view key) { return key.front() == static_cast<char>(queue::RowKind::kLine); }

struct Group {
  size_t rows = 0;
  size_t bytes = 0;
};

// The first rows of one kind and queue.
Group FirstGroup(Rows rows) {
  constexpr size_t kKindAndQueueBytes = 5;
  const std::string_view start = rows.front().first.substr(0, kKindAndQueueBytes);
  Group group;
  for (const auto& [key, row] : rows) {
    if (key.substr(0, kKindAndQueueBytes) != start) break;
    ++group.rows;
    group.bytes += key.size() + row.size;
  }
  return group;
}

// Counts the rows before the first large gap. To compact a file, RocksDB rewrites all that it spans. So deletions at
// the front of a backlog must not share a file with rows behind it.
size_t RowsBeforeGap(Rows rows, rocksdb::DB* db) {
  if (rows.size() == 1) return 1;
  const rocksdb::Range range(ToSlice(rows.front().first), ToSlice(rows.back().first));
  uint64_t spanned = 0;
  if (!db->GetApproximateSizes(&range, 1, &spanned).ok() || spanned <= kGapBytesMax) return rows.size();
  if (rows.size() == 2) return 1;
  const size_t middle = rows.size() / 2;
  const size_t before = RowsBeforeGap(rows.first(middle + 1), db);
  return before <= middle ? before : middle + RowsBeforeGap(rows.subspan(middle), db);
}

// Removes the first rows from *rows, as many as belong in one file, and returns them. Small groups of one kind stay
// together: RocksDB would compact their files one by one, and rewrite the same older rows each time.
Rows TakeFile(Rows* rows, rocksdb::DB* db) {
  Group file = FirstGroup(*rows);
  const bool shared = file.bytes < kOwnFileBytes;
  while (shared && file.rows < rows->size()) {
    const Rows rest = rows->subspan(file.rows);
    const bool other_kind = rest.front().first.front() != (*rows)[file.rows - 1].first.front();
    if (other_kind && file.bytes >= kOwnFileBytes) break;
    const Group next = FirstGroup(rest);
    if (next.bytes >= kOwnFileBytes || IsLine(rest.front().first) != IsLine(rows->front().first)) break;
    file.rows += next.rows;
    file.bytes += next.bytes;
  }
  const Rows taken = rows->first(RowsBeforeGap(rows->first(file.rows), db));
  *rows = rows->subspan(taken.size());
  return taken;
}

rocksdb::Status WriteFile(Rows rows, const std::string& path, const rocksdb::Options& options) {
  // After a crash, a file of an earlier spill can still have this name, and be part of the store under another one. So
  // it must not be overwritten.
  std::error_code error;
  std::filesystem::remove(path, error);
  if (error) return rocksdb::Status::IOError("remove " + path, error.message());
  const std::unique_ptr<rocksdb::SstFileWriter> writer = NewFileWriter(options);
  rocksdb::Status status = writer->Open(path);
  for (const auto& [key, row] : rows) {
    if (!status.ok()) return status;
    status = row.deleted ? writer->Delete(ToSlice(key)) : writer->Put(ToSlice(key), ToSlice(row.value()));
  }
  return status.ok() ? writer->Finish() : status;
}

// The ids of finished tasks are forgotten in the order of their keys. This drops the files that have nothing else, if
// nobody reads an older state. Compaction would do so much later: it chooses files by their size, and deletions are
// small. The state machine never looks at these rows again.
void DropForgotten(const RowBuffer& rows, rocksdb::DB* db) {
  std::string from;
  std::string to;
  const BufferedRow* meta = rows.Find(KindKey(queue::RowKind::kMeta, &from));
  uint64_t readers = 0;
  if (meta == nullptr || !db->GetIntProperty("rocksdb.num-snapshots", &readers) || readers != 0) return;
  const rocksdb::Slice first = ToSlice(DueKey(queue::RowKind::kForgetDue, 0, 0, &from));
  const int64_t until_us = queue::DecodeMeta(meta->value()).forgotten_until_us();
  const rocksdb::Slice end = ToSlice(DueKey(queue::RowKind::kForgetDue, until_us, 0, &to));
  rocksdb::DeleteFilesInRange(db, db->DefaultColumnFamily(), &first, &end, /*include_end=*/false)
      .PermitUncheckedError();
}

}  // namespace

absl::Status Spill(const RowBuffer& rows, const std::string& directory, rocksdb::DB* db) {
  rocksdb::Options options = db->GetOptions();
  options.compression_per_level.clear();
  options.writable_file_max_buffer_size = kWriteBufferBytes;
  const auto sorted = rows.Sorted();
  std::vector<std::string> paths;
  for (Rows rest(sorted); !rest.empty();) {
    paths.push_back(absl::StrCat(directory, "/incoming-", paths.size(), ".sst"));
    // Compaction later compresses those of the other rows that stay.
    options.compression = IsLine(rest.front().first) ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
    const rocksdb::Status status = WriteFile(TakeFile(&rest, db), paths.back(), options);
    if (!status.ok()) return ToStatus(status, "write");
  }
  absl::Status added = AddFiles(paths, db);
  if (!added.ok()) return added;
  DropForgotten(rows, db);
  FitCache(db);
  return added;
}

std::unique_ptr<rocksdb::SstFileWriter> NewFileWriter(const rocksdb::Options& options) {
  return std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions(options), options, /*column_family=*/nullptr,
                                                  /*invalidate_page_cache=*/false);
}

absl::Status AddFiles(const std::vector<std::string>& paths, rocksdb::DB* db) {
  if (paths.empty()) return absl::OkStatus();  // RocksDB takes that for an error
  rocksdb::IngestExternalFileOptions ingest;
  ingest.move_files = true;
  ingest.write_global_seqno = false;  // it would change the file, in a place that no checksum covers
  rocksdb::Status added = db->IngestExternalFile(paths, ingest);
  // RocksDB copies by itself only after some of the errors by which file systems refuse a link.
  if (added.IsIOError() && absl::StrContains(added.ToString(), "while link file")) {
    ingest.move_files = false;
    added = db->IngestExternalFile(paths, ingest);
  }
  std::error_code ignored;  // the next spill removes them too
  for (const std::string& path : paths) std::filesystem::remove(path, ignored);
  return ToStatus(added, "add files");
}

}  // namespace fila::store
