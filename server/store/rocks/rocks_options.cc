#include "server/store/rocks/rocks_options.h"

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <memory>
#include <string>

#include "common/text/quoted.h"
#include "rocksdb/cache.h"
#include "rocksdb/env.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/table.h"
#include "server/common/log.h"
#include "server/queue/rows/rows.h"
#include "server/store/rocks/file_kinds.h"
#include "server/store/rocks/table_guard.h"

// From RocksDB 8 on, cache.h only declares the class.
#if __has_include("rocksdb/advanced_cache.h")
#include "rocksdb/advanced_cache.h"
#endif

namespace fila::store {
namespace {

// The part of the cache that filters leave to other blocks.
constexpr uint64_t kOtherBlocksBytes = uint64_t{8} << 20;

// Lookups of these rows often miss, or have many overlapping files to search.
constexpr std::array kFilteredKinds = {queue::RowKind::kTask,     queue::RowKind::kLane,  queue::RowKind::kLaneName,
                                       queue::RowKind::kTurn,     queue::RowKind::kGroup, queue::RowKind::kReplaceable,
                                       queue::RowKind::kDelivered};

// Only their keys go into filters. RocksDB supports this with prefix filters; here the prefix is the whole key.
class FilteredKeys final : public rocksdb::SliceTransform {
 public:
  // RocksDB uses only the filters that were made under the same name. So with other kinds, the name must change, or the
  // filters of older files would hide their rows. The name has the kinds for that reason.
  const char* Name() const override { return name_.c_str(); }
  bool InDomain(const rocksdb::Slice& key) const override {
    return !key.empty() &&
           std::ranges::find(kFilteredKinds, static_cast<queue::RowKind>(key[0])) != kFilteredKinds.end();
  }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override { return key; }

 private:
  const std::string name_ =
      "fila.Keys." + std::string(reinterpret_cast<const char*>(kFilteredKinds.data()), kFilteredKinds.size());
};

rocksdb::BlockBasedTableOptions MakeTableOptions() {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(kBlockCacheBytes, /*num_shard_bits=*/2);
  // Nearly every enqueue looks for a task id that does not exist. Filters answer this without a read. Filters and the
  // partitioned index live inside the cache, so even a huge backlog needs only bounded memory.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.whole_key_filtering = false;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.cache_index_and_filter_blocks = true;
  table.pin_top_level_index_and_filter = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.format_version = 5;
  return table;
}

// Passes RocksDB's errors to the node's log. Its own log file would end the process on a full disk: Debian builds
// RocksDB with assertions, and one of them fails at the next line after a failed write.
class ErrorLog final : public rocksdb::Logger {
 public:
  ErrorLog() : Logger(rocksdb::ERROR_LEVEL) {}

  using Logger::Logv;
  void Logv(rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    if (level != rocksdb::ERROR_LEVEL && level != rocksdb::FATAL_LEVEL) return;
    char line[1024];
    vsnprintf(line, sizeof(line), format, arguments);
    LOG_EVERY_T(WARNING, 1) << "rocksdb_error reason=" << Quoted(line);
  }
};

void QuietLogs(rocksdb::Options* options) {
  options->info_log = std::make_shared<ErrorLog>();
  options->stats_dump_period_sec = 0;
  options->stats_persist_period_sec = 0;
}

}  // namespace

rocksdb::Options MakeRocksOptions() {
  rocksdb::Options options;
  options.env = GuardedEnv();
  options.create_if_missing = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(MakeTableOptions()));
  options.write_buffer_size = size_t{1} << 20;
  options.prefix_extractor = std::make_shared<FilteredKeys>();
  options.table_properties_collector_factories.push_back(NoteKindsOfFiles());
  options.avoid_flush_during_shutdown = true;
  options.max_background_jobs = 2;
  options.bytes_per_sync = uint64_t{1} << 20;
  options.level_compaction_dynamic_level_bytes = true;
  options.target_file_size_base = uint64_t{32} << 20;
  // Rows arrive in files of a few megabytes with random keys, so each compaction rewrites most of the first level.
  // Compact rarely; until then, a lookup checks the filters of a few more files.
  options.max_bytes_for_level_base = uint64_t{256} << 20;
  options.level0_file_num_compaction_trigger = 12;
  options.level0_slowdown_writes_trigger = 36;
  options.level0_stop_writes_trigger = 48;
  // Most tasks are gone before they reach the lower levels. Compress only those that stay.
  options.compression_per_level = {rocksdb::kNoCompression, rocksdb::kNoCompression, rocksdb::kLZ4Compression};
  options.max_open_files = 512;
  // By default, it grows to 1 GiB between restarts. This is enough to list a hundred thousand files.
  options.max_manifest_file_size = uint64_t{16} << 20;
  QuietLogs(&options);
  return options;
}

// Random ids use all filters equally. Once these don't fit, most enqueues read a whole filter from its file.
void FitCache(rocksdb::DB* db) {
  rocksdb::TablePropertiesCollection files;  // has each file once
  for (const queue::RowKind kind : kFilteredKinds) {
    const std::string first(1, static_cast<char>(kind));
    const std::string end(1, static_cast<char>(first.front() + 1));
    const rocksdb::Range rows(first, end);
    if (!db->GetPropertiesOfTablesInRange(db->DefaultColumnFamily(), &rows, 1, &files).ok()) return;
  }
  uint64_t filter_bytes = 0;
  for (const auto& [name, file] : files) filter_bytes += file->filter_size;
  const uint64_t wanted = filter_bytes * 3 / 2 + kOtherBlocksBytes;  // the shards of the cache fill unevenly
  db->GetOptions().table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()->block_cache->SetCapacity(
      std::clamp<uint64_t>(wanted, kBlockCacheBytes, kBlockCacheBytesMax));
}

}  // namespace fila::store
