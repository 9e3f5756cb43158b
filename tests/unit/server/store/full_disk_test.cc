// What RocksDB does when the disk fills up between two of its writes.
#include <gtest/gtest.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <limits>
#include <memory>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "server/queue/rows/rows.h"
#include "server/store/rocks/manifest_guard.h"
#include "server/store/rocks/rocks_errors.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_status.h"
#include "server/store/rocks/rocks_version.h"
#include "server/store/tables/spill.h"

namespace fila::store {
namespace {

// Has room for a number of appends. Later ones fail with `error`, in RocksDB's own words.
class FillingDisk final : public rocksdb::FileSystemWrapper {
 public:
  explicit FillingDisk(int error) : FileSystemWrapper(rocksdb::FileSystem::Default()), error_(error) {}

  void FillAfter(int appends) { room_ = appends; }
  void MakeRoom() { FillAfter(std::numeric_limits<int>::max()); }

  const char* Name() const override { return "FillingDisk"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus opened = target()->NewWritableFile(path, options, file, debug);
    if (opened.ok()) *file = std::make_unique<File>(std::move(*file), this);
    return opened;
  }

 private:
  struct File final : rocksdb::FSWritableFileOwnerWrapper {
    File(std::unique_ptr<rocksdb::FSWritableFile> file, FillingDisk* its_disk)
        : FSWritableFileOwnerWrapper(std::move(file)), disk(its_disk) {}

    using FSWritableFileOwnerWrapper::Append;
    rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
      if (disk->room_-- > 0) return target()->Append(data, options, debug);
      const std::string text = "While appending to file: " + std::generic_category().message(disk->error_);
      return disk->error_ == ENOSPC ? rocksdb::IOStatus::NoSpace(text) : rocksdb::IOStatus::IOError(text);
    }

    FillingDisk* const disk;
  };

  const int error_;
  std::atomic<int> room_{std::numeric_limits<int>::max()};
};

class FullDiskTest : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(directory_.data()), nullptr); }
  ~FullDiskTest() override {
    db_.reset();
    std::filesystem::remove_all(directory_);
  }

  void Open() {
    db_.reset();
    rocksdb::Options options = MakeRocksOptions();
    options.env = env_.get();
    options.listeners.push_back(errors_);
    ASSERT_EQ(ToStatus(OpenRocks(RocksAccess::kWrite, options, directory_, &db_), "open"), absl::OkStatus());
  }

  static std::string Key(int row) {
    return absl::StrCat(std::string(1, static_cast<char>(queue::RowKind::kTask)), row);
  }

  // Each file also has row 0, so that compaction must merge them.
  absl::Status SpillRow() {
    RowBuffer rows(2);
    for (const int row : {0, rows_ + 1}) rows.Put(Key(row), "value");
    absl::Status status = Spill(rows, directory_, db_.get());
    if (status.ok()) ++rows_;
    return status;
  }

  absl::Status SpillAndCompact() {
    const absl::Status status = SpillRow();
    return status.ok() ? ToStatus(db_->CompactRange({}, nullptr, nullptr), "compact") : status;
  }

  bool HasOnlyLiveTables() const {
    std::vector<rocksdb::LiveFileMetaData> live;
    db_->GetLiveFilesMetaData(&live);
    size_t tables = 0;
    for (const auto& file : std::filesystem::directory_iterator(directory_)) {
      if (file.path().extension() == ".sst") ++tables;
    }
    return tables == live.size();
  }

  // Resumes as the store does. Some versions of RocksDB take their time.
  template <typename Condition>
  bool ResumeUntil(Condition condition) {
    for (const absl::Time end = absl::Now() + absl::Minutes(1); absl::Now() < end; std::this_thread::yield()) {
      errors_->Resume(db_.get());
      if (condition()) return true;
    }
    return false;
  }

  std::string directory_ = ::testing::TempDir() + "fila_full_XXXXXX";
  const std::shared_ptr<FillingDisk> disk_ = std::make_shared<FillingDisk>(GetParam());
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(GuardManifests(disk_, kRocksVersion));
  const std::shared_ptr<RocksErrors> errors_ = std::make_shared<RocksErrors>();
  std::unique_ptr<rocksdb::DB> db_;
  int rows_ = 0;
};

TEST_P(FullDiskTest, TheStoreGoesOnWhicheverWriteFindsNoRoom) {
  if (LosesManifestOnFullDisk(kRocksVersion)) GTEST_SKIP() << "with this RocksDB, a full MANIFEST ends the process";
  ASSERT_NO_FATAL_FAILURE(Open());
  ASSERT_EQ(SpillRow(), absl::OkStatus());
  int appends = 0;
  for (;; ++appends) {
    SCOPED_TRACE(absl::StrCat("full after ", appends, " appends"));
    disk_->FillAfter(appends);
    const absl::Status status = SpillAndCompact();
    if (status.ok()) break;
    ASSERT_TRUE(absl::IsResourceExhausted(status)) << status;
    errors_->Resume(db_.get());
    disk_->FillAfter(1);  // the next file fits, but no MANIFEST
    ASSERT_TRUE(absl::IsResourceExhausted(SpillRow()));
    disk_->MakeRoom();
    ASSERT_TRUE(ResumeUntil([&] { return SpillAndCompact().ok(); }));
    ASSERT_TRUE(ResumeUntil([&] { return HasOnlyLiveTables(); })) << "files are deleted again";
  }
  EXPECT_GE(appends, 5) << "a file and two records for the spill, a file and a record for the compaction";
  disk_->MakeRoom();
  ASSERT_NO_FATAL_FAILURE(Open());
  std::string value;
  for (int row = 0; row <= rows_; ++row) EXPECT_TRUE(db_->Get({}, Key(row), &value).ok()) << row;
}

// RocksDB fails all records that share a sync, but the next start would read those that were written.
TEST_P(FullDiskTest, AFailureAfterAnUnsyncedRecordEndsTheProcess) {
  const auto write = [&](int synced, int unsynced) {
    const auto env = rocksdb::NewCompositeEnv(GuardManifests(disk_, {7, 8, 3}));
    std::unique_ptr<rocksdb::WritableFile> file;
    rocksdb::Status status = env->NewWritableFile(directory_ + "/MANIFEST-000007", &file, {});
    if (synced > 0 && unsynced > 0) std::filesystem::remove_all(directory_);  // this process runs no destructor
    disk_->FillAfter(synced + unsynced);
    for (int record = 0; status.ok(); ++record) {
      status = file->Append("record");
      if (record < synced) status = file->Sync();
    }
    return ToStatus(status, "append");
  };
  EXPECT_TRUE(absl::IsResourceExhausted(write(2, 0)));
  EXPECT_TRUE(absl::IsResourceExhausted(write(0, 2))) << "nobody reads a MANIFEST before its first sync";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(write(1, 1).IgnoreError(), ::testing::ExitedWithCode(1), "node_failed part=store");
}

INSTANTIATE_TEST_SUITE_P(Errors, FullDiskTest, ::testing::Values(ENOSPC, EDQUOT),
                         [](const auto& error) { return error.param == ENOSPC ? "NoSpace" : "OverQuota"; });

TEST(RowBufferSpace, ALargePayloadThatIsDeletedNoLongerFillsTheBuffer) {
  const std::string kind(1, static_cast<char>(queue::RowKind::kContent));
  const std::string payload(64 << 10, 'p');
  RowBuffer rows(0);
  rows.Put(kind + "stays", payload);
  const size_t before = rows.bytes();
  for (int i = 0; i < 100; ++i) {
    rows.Put(kind + std::to_string(i), std::string(payload.size(), 'q'));
    rows.Delete(kind + std::to_string(i));
  }
  EXPECT_EQ(rows.bytes(), before);
  EXPECT_TRUE(rows.Find(kind + "stays")->value() == payload);
}

}  // namespace
}  // namespace fila::store
