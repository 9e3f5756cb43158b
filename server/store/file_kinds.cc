#include "server/store/file_kinds.h"

#include <string>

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

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NoteKindsOfFiles() { return std::make_shared<Factory>(); }

rocksdb::ReadOptions ReadingOnly(char kind) {
  rocksdb::ReadOptions options;
  options.total_order_seek = true;
  options.table_filter = [kind](const rocksdb::TableProperties& file) {
    const auto kinds = file.user_collected_properties.find(kProperty);
    return kinds == file.user_collected_properties.end() || kinds->second.find(kind) != std::string::npos;
  };
  return options;
}

}  // namespace fila::store
