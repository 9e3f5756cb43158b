// The store and its files, without a node.
#include "tests/chaos/store_files.h"

#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <memory>
#include <set>
#include <thread>

#include "absl/strings/escaping.h"
#include "rocksdb/db.h"
#include "server/queue/views/views.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_version.h"
#include "server/store/store.h"
#include "tests/chaos/disk_cluster.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::chaos::store_files {
namespace {

namespace fs = std::filesystem;
namespace make = queue::testing;

class StoreFiles : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(Open().ok()); }
  void TearDown() override {
    store_.reset();
    fs::remove_all(directory_);
  }

  absl::Status Open(bool read_only = false) {
    store_.reset();
    auto opened = store::Store::Open({.directory = path_, .read_only = read_only});
    if (!opened.ok()) return opened.status();
    store_ = *std::move(opened);
    return absl::OkStatus();
  }
  absl::Status Apply(const make::Command& command, int64_t at_us = make::kStartUs) {
    results_.clear();
    queue::Hints hints;
    return store_->Apply({{log_.Batch(at_us, {command}), queue::Results::kWanted}}, &results_, &hints);
  }
  void Add(int tasks, size_t bytes, size_t id_bytes = 0) {
    const std::string payload = PayloadOf("", bytes);
    std::vector<storage::v1::TaskToAdd> list;
    for (int i = 0; i < tasks; ++i, ++added_) {
      list.push_back(make::Task(
          absl::StrCat(added_, "-", absl::BytesToHexString(PayloadOf(absl::StrCat(added_), id_bytes / 2))), payload));
    }
    ASSERT_TRUE(Apply(make::EnqueueTasks(list)).ok());
  }
  void Finish(int tasks) {
    while (tasks > 0) {
      ASSERT_TRUE(Apply(make::LeaseUpTo(static_cast<uint32_t>(tasks))).ok());
      make::Command acks;
      for (const auto& task : results_[0].results[0].lease().tasks()) {
        make::Name(acks.mutable_ack(), task.task_id(), task.token(), "q");
      }
      ASSERT_GT(acks.ack().leases_size(), 0);
      tasks -= acks.ack().leases_size();
      ASSERT_TRUE(Apply(acks).ok());
    }
  }
  absl::StatusOr<std::string> AllRows() {
    const auto reader = store_->CopyState();
    if (!reader.ok()) return reader.status();
    std::string rows;
    while (true) {
      const absl::StatusOr<std::string> chunk = (*reader)->Next();
      if (!chunk.ok()) return chunk.status();
      if (chunk->empty()) return rows;
      rows += *chunk;
    }
  }

  const std::string directory_ = testing::MakeTempDirectory();
  const std::string path_ = directory_ + "/store";
  std::unique_ptr<store::Store> store_;
  make::Log log_;
  std::vector<queue::EntryResult> results_;
  int added_ = 0;
};

TEST_F(StoreFiles, NoFlippedByteOfATableChangesOrHidesARow) {
  Add(3, 100);
  const std::string rows = AllRows().value();
  store_.reset();
  const std::string table = LargestTable(directory_);
  uintmax_t noticed = 0;
  uintmax_t flipped = 0;
  // RocksDB uses the last bytes before it can check them, so none of those is left out.
  const uintmax_t size = fs::file_size(table);
  for (uintmax_t at = 0; at < size; at += at + 180 < size ? 13 : 1, ++flipped) {
    ASSERT_TRUE(FlipByte(table, at));
    const absl::Status opened = Open(/*read_only=*/true);
    const absl::StatusOr<std::string> read = opened.ok() ? AllRows() : opened;
    ASSERT_TRUE(read.ok() ? *read == rows : absl::IsDataLoss(read.status())) << at << ": " << read.status();
    while (opened.ok() && !store_->CheckNextFile().last) {
    }
    noticed += !opened.ok() || store_->damage().found() ? 1 : 0;
    ASSERT_TRUE(FlipByte(table, at));
  }
  EXPECT_GT(noticed + 48, flipped) << "only the padding of the footer has no checksum";
}

TEST_F(StoreFiles, AfterAFailedReadNothingIsAppliedAnsweredOrWritten) {
  Add(5, 20'000);
  ASSERT_TRUE(store_->Flush().ok());
  const queue::AppliedState flushed = store_->applied();
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(FlipMiddleByte(LargestTable(directory_)));
  EXPECT_TRUE(absl::IsDataLoss(Apply(make::LeaseUpTo(5))));
  EXPECT_TRUE(store_->damage().unusable());
  EXPECT_TRUE(absl::IsDataLoss(store_->Read({"queue"}, [](const store::ViewedState&) {})));
  EXPECT_TRUE(absl::IsDataLoss(store_->Flush()));
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(store_->applied(), flushed);
}

TEST_F(StoreFiles, DamageThatACompactionMeetsIsReportedAndFlushesGoOn) {
  Add(5, 20'000);
  ASSERT_TRUE(store_->Flush().ok());
  ASSERT_TRUE(FlipMiddleByte(LargestTable(directory_)));
  const auto flush_more = [&] {
    Add(1, 5'000);
    EXPECT_TRUE(store_->Flush().ok());
    return store_->damage().found();
  };
  ASSERT_TRUE(WaitUntil(kPatience, flush_more));
  EXPECT_TRUE(store_->FreeSpace(store::Effort::kFull).ok());
  flush_more();
  EXPECT_FALSE(store_->damage().unusable());
}

TEST_F(StoreFiles, TheDrainedFrontOfABacklogIsFreed) {
  constexpr size_t kMiB = size_t{1} << 20;
  for (int i = 0; i < 25; ++i) Add(4, kMiB);
  ASSERT_TRUE(store_->Flush().ok());
  const auto files = [&] { return std::set<fs::path>(fs::directory_iterator(path_), fs::directory_iterator()); };
  const std::set<fs::path> before = files();
  ASSERT_TRUE(store_->FreeSpace(store::Effort::kFull).ok());
  EXPECT_EQ(files(), before) << "a backlog is not rewritten";
  Finish(40);
  ASSERT_TRUE(store_->FreeSpace(store::Effort::kLight).ok());
  EXPECT_GT(BytesIn(path_), 100 * kMiB) << "a busy node waits for more";
  ASSERT_TRUE(store_->FreeSpace(store::Effort::kFull).ok());
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return BytesIn(path_) < 61 * kMiB; })) << BytesIn(path_);
  Finish(60);
}

TEST_F(StoreFiles, TheIdsOfForgottenTasksAreFreed) {
  for (int i = 0; i < 24; ++i) {
    Add(1000, 1, 250);
    Finish(1000);
  }
  ASSERT_TRUE(store_->Flush().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Apply(make::LeaseUpTo(1), make::kStartUs + make::kWindowUs).ok());
  ASSERT_TRUE(store_->Flush().ok());
  ASSERT_GT(BytesIn(path_), 8U << 20);
  ASSERT_TRUE(store_->FreeSpace(store::Effort::kFull).ok());
  EXPECT_TRUE(WaitUntil(kPatience, [&] { return BytesIn(path_) < 1U << 20; })) << BytesIn(path_);
}

TEST_F(StoreFiles, RowsThatAreReadDuringAFlushAreOfOneMoment) {
  for (int round = 0; round < 10; ++round) {
    Add(100, 4000);
    const std::string manifest = LargestFile(directory_, "MANIFEST");
    const uintmax_t before = fs::file_size(manifest);
    std::atomic<bool> flushed{false};
    std::jthread flush([&] {
      EXPECT_TRUE(store_->Flush().ok());
      flushed = true;
    });
    // The risk is between the write of the record that names the new files and the end of its sync. A short record
    // comes before that one.
    while (!flushed && fs::file_size(manifest) < before + 100) std::this_thread::yield();
    const std::unique_ptr<queue::Table> rows = store_->RowsOnDisk();
    flush.join();
    uint64_t lined = 0;
    rows->Scan("F", "G", [&](auto, auto) { return ++lined > 0; });
    EXPECT_EQ(lined, queue::ReadApplied(*rows).index * 100);
  }
}

TEST_F(StoreFiles, TheManifestStaysSmall) {
  store_.reset();
  std::unique_ptr<rocksdb::DB> db;
  ASSERT_TRUE(store::OpenRocks(store::RocksAccess::kWrite, store::MakeRocksOptions(), path_, &db).ok());
  // The record of a new file has its first and its last key.
  for (int i = 0; i < 60; ++i) {
    ASSERT_TRUE(db->Put({}, std::string(256 << 10, 'k'), "").ok());
    ASSERT_TRUE(db->Flush({}).ok());
  }
  EXPECT_LT(fs::file_size(LargestFile(directory_, "MANIFEST")), 20U << 20);
}

}  // namespace
}  // namespace fila::chaos::store_files
