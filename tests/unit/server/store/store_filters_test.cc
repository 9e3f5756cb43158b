// Files that were written with other filters, and without a note of their kinds, hide no rows.
#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "rocksdb/perf_context.h"
#include "rocksdb/slice_transform.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_version.h"
#include "server/store/tables/layered_table.h"
#include "server/store/tables/spill.h"

namespace fila::store {
namespace {

// What all releases up to 0.3.0 put into their filters.
class FilterOfTaskIds final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "fila.TaskKeys"; }
  bool InDomain(const rocksdb::Slice& key) const override { return key.starts_with("T"); }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override { return key; }
};

rocksdb::Options OptionsOfReleases() {
  rocksdb::Options options = MakeRocksOptions();
  options.prefix_extractor = std::make_shared<FilterOfTaskIds>();
  options.table_properties_collector_factories.clear();
  return options;
}

class StoreFilters : public ::testing::Test {
 protected:
  ~StoreFilters() override {
    table_.reset();
    db_.reset();
    std::filesystem::remove_all(directory_);
  }

  void OpenWith(const rocksdb::Options& options) {
    table_.reset();
    db_.reset();
    ASSERT_TRUE(OpenRocks(RocksAccess::kWrite, options, directory_, &db_).ok());
    table_ = std::make_unique<LayeredTable>(db_.get());
  }
  // One file, with one row of each kind.
  void WriteFile(const std::string& kinds, const std::string& name) {
    for (const char kind : kinds) table_->Put(kind + name, name);
    table_->Freeze();
    ASSERT_TRUE(Spill(*table_->frozen(), directory_, db_.get()).ok());
    table_->Thaw();
  }
  std::vector<std::string> Groups() {
    std::vector<std::string> names;
    table_->Scan("g", "h", [&](std::string_view, std::string_view name) {
      names.emplace_back(name);
      return true;
    });
    return names;
  }

  const std::string directory_ = ::testing::TempDir() + "fila_filters_" + std::to_string(getpid());
  std::unique_ptr<rocksdb::DB> db_;
  std::unique_ptr<LayeredTable> table_;
};

TEST_F(StoreFilters, ThisBuildAndTheReleasesFindAllRowsOfEachOther) {
  const std::string kinds = "GIJRTgjk";
  std::vector<std::string> names;
  for (const rocksdb::Options& options : {OptionsOfReleases(), MakeRocksOptions(), OptionsOfReleases()}) {
    OpenWith(options);
    names.push_back(std::to_string(names.size()));
    WriteFile(kinds, names.back());
    std::string value;
    for (const std::string& name : names) {
      for (const char kind : kinds) EXPECT_TRUE(table_->Get(kind + name, &value)) << kind << name;
    }
    EXPECT_EQ(Groups(), names);
  }
}

TEST_F(StoreFilters, AScanSearchesOnlyTheFilesThatHaveItsKindAndSeesNewOnes) {
  OpenWith(MakeRocksOptions());
  const auto searched = [&](const std::vector<std::string>& expected) {
    rocksdb::get_perf_context()->Reset();
    EXPECT_EQ(Groups(), expected);
    return rocksdb::get_perf_context()->block_cache_hit_count + rocksdb::get_perf_context()->block_read_count;
  };
  WriteFile("Tgk", "a");
  const uint64_t of_one_file = searched({"a"});
  ASSERT_GT(of_one_file, 0U);
  for (const char* name : {"b", "c", "d", "e"}) WriteFile("Tk", name);
  EXPECT_LE(searched({"a"}), of_one_file);
  WriteFile("g", "f");
  searched({"a", "f"});
}

}  // namespace
}  // namespace fila::store
