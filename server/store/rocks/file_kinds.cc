#include "server/store/rocks/file_kinds.h"

#include <array>
#include <functional>
#include <string>

#include "rocksdb/version.h"

namespace fila::store {
namespace {

constexpr char kProperty[] = "fila.kinds";  // the first byte of the file's keys, each once

class Collector final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return kProperty; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice&, rocksdb::EntryType,
                             rocksdb::SequenceNumber, uint64_t) override {
    if (!key.empty() && !kinds_.ends_with(key[0])) kinds_.push_back(key[0]);
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    (*properties)[kProperty] = kinds_;
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {{kProperty, kinds_}}; }

 private:
  std::string kinds_;
};

class Factory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return kProperty; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override { return new Collector(); }
};

// By kind.
using Filters = std::array<std::function<bool(const rocksdb::TableProperties&)>, 256>;

Filters MakeFilters() {
  Filters filters;
  for (size_t i = 0; i < filters.size(); ++i) {
    filters[i] = [kind = static_cast<char>(i)](const rocksdb::TableProperties& file) {
      const auto kinds = file.user_collected_properties.find(kProperty);
      return kinds == file.user_collected_properties.end() || kinds->second.find(kind) != std::string::npos;
    };
  }
  return filters;
}

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NoteKindsOfFiles() { return std::make_shared<Factory>(); }

rocksdb::ReadOptions ReadingOnly(char kind) {
  rocksdb::ReadOptions options;
  options.total_order_seek = true;
  // From 11.9 on, RocksDB only points to the filter, so it must outlive every iterator.
  static const Filters* const kFilters = new Filters(MakeFilters());
  const auto& filter = (*kFilters)[static_cast<unsigned char>(kind)];
#if ROCKSDB_MAJOR > 11 || (ROCKSDB_MAJOR == 11 && ROCKSDB_MINOR >= 9)
  options.table_filter = &filter;
#else
  options.table_filter = filter;
#endif
  return options;
}

}  // namespace fila::store
