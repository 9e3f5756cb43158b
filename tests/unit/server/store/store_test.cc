#include "server/store/store.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "rocksdb/db.h"
#include "server/node/reads/store_reads.h"
#include "server/queue/rows/map_table.h"
#include "server/store/rocks/manifest_guard.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_version.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::store {
namespace {

using queue::EntryResult;
using queue::Hints;
using queue::MapTable;
using queue::Results;
using queue::TaskMachine;
using queue::TaskView;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;
using namespace queue::testing;  // NOLINT: the builders

class StoreTest : public ::testing::Test {
 protected:
  void SetUp() override {
    directory_ =
        std::filesystem::path(::testing::TempDir()) / ("fila_store_" + std::to_string(getpid()) + "_" +
                                                       ::testing::UnitTest::GetInstance()->current_test_info()->name());
    std::filesystem::remove_all(directory_);
    Reopen();
  }
  void TearDown() override {
    store_.reset();
    std::filesystem::remove_all(directory_);
  }

  absl::StatusOr<std::unique_ptr<Store>> Open(bool read_only = false) {
    return Store::Open({.directory = directory_ / "state", .read_only = read_only});
  }
  // Loses everything that was not flushed, as a crash does.
  void Reopen() {
    store_.reset();
    absl::StatusOr<std::unique_ptr<Store>> store = Open();
    ASSERT_TRUE(store.ok()) << store.status();
    store_ = *std::move(store);
  }
  std::vector<EntryResult> Apply(const std::vector<Entry>& entries, Results results = Results::kWanted) {
    std::vector<ToApply> to_apply;
    for (const Entry& entry : entries) to_apply.push_back({entry, results});
    std::vector<EntryResult> made;
    const absl::Status status = store_->Apply(to_apply, &made, &hints_);
    EXPECT_TRUE(status.ok()) << status;
    return made;
  }
  // Without `now_us`, ages count up to the last entry.
  std::unique_ptr<node::StoreReads> reads(int64_t now_us = 0) {
    return node::StoreReads::Of(store_.get(), [now_us] { return now_us; });
  }
  void SetFormat(char version) {
    store_.reset();
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(OpenRocks(RocksAccess::kWrite, MakeRocksOptions(), directory_ / "state", &db).ok());
    rocksdb::WriteOptions options;
    ASSERT_TRUE(db->Put(options, "V", std::string(1, version)).ok());
  }

  std::vector<rocksdb::LiveFileMetaData> CloseAndListFiles() {
    store_.reset();
    std::unique_ptr<rocksdb::DB> db;
    EXPECT_TRUE(OpenRocks(RocksAccess::kRead, MakeRocksOptions(), directory_ / "state", &db).ok());
    std::vector<rocksdb::LiveFileMetaData> files;
    if (db != nullptr) db->GetLiveFilesMetaData(&files);
    return files;
  }

  std::filesystem::path directory_;
  std::unique_ptr<Store> store_;
  Log log_;
  Hints hints_;
};

TEST_F(StoreTest, ListsThatPassTheBudgetAreWhole) {
  storage::v1::TaskQuery query;
  query.set_queue("q");
  query.set_with_content(true);
  for (int i = 0; i < 40; ++i) {
    query.add_task_ids(std::to_string(i));
    Apply({log_.Batch(kStartUs, {EnqueueTasks({Task(query.task_ids(i), std::string(1 << 20, 'x'))})})});
  }
  EXPECT_EQ(store_->Flush(), absl::OkStatus());
  EXPECT_GT(queue::ReadTasks(*store_->RowsOnDisk(), query).value().ids_left(), 20U);
  const storage::v1::TaskPage tasks = reads()->ListTasks(query).value();
  ASSERT_EQ(tasks.tasks_size(), 40);
  for (int i = 0; i < 40; ++i) EXPECT_EQ(tasks.tasks(i).task_id(), query.task_ids(i));

  std::vector<storage::v1::TaskToAdd> grouped;
  for (int i = 0; i < 100; ++i) grouped.emplace_back(Task(std::to_string(i))).set_group(std::to_string(i));
  for (int i = 100; i < 200; ++i) Apply({log_.Batch(kStartUs, {EnqueueTasks(grouped, std::to_string(i))})});
  const api::QueueStatsPage queues = reads()->ListQueues("", 100).value();
  EXPECT_THAT(queues.queues, SizeIs(100));
  EXPECT_EQ(queues.next, "q");
}

TEST_F(StoreTest, EntriesAreAppliedTogetherAndSeeEachOther) {
  const std::vector<EntryResult> results =
      Apply({log_.Batch(kStartUs, {Enqueue({"a", "b"})}), log_.Batch(kStartUs, {LeaseUpTo(1), Ack("a", 1)}),
             log_.Batch(kStartUs, {LeaseUpTo(2)})});
  ASSERT_THAT(results, SizeIs(3));
  EXPECT_EQ(results[1].results[1].update().updates(0).status(), storage::v1::LEASE_STATUS_OK);
  ASSERT_EQ(results[2].results[0].lease().tasks_size(), 1);
  EXPECT_EQ(results[2].results[0].lease().tasks(0).task_id(), "b");
  EXPECT_EQ(store_->applied().index, 3U);
  EXPECT_EQ(store_->task_count(), 1U);
  ASSERT_THAT(hints_.ready, SizeIs(1));
  EXPECT_EQ(hints_.ready[0].ready, 0U);
}

TEST_F(StoreTest, OnlyRequestedResultsAreReturned) {
  std::vector<EntryResult> results;
  const absl::Status status = store_->Apply({{log_.Batch(kStartUs, {Enqueue({"a"})}), Results::kNone},
                                             {log_.Batch(kStartUs, {Enqueue({"b"})}), Results::kWanted}},
                                            &results, &hints_);
  ASSERT_TRUE(status.ok()) << status;
  ASSERT_THAT(results, SizeIs(1));
  EXPECT_EQ(results[0].index, 2U);
}

TEST_F(StoreTest, AFlushedStateSurvivesARestart) {
  Apply({log_.Batch(kStartUs, {Enqueue({"a", "b"}), LeaseUpTo(1)})});
  const queue::AppliedState flushed = store_->applied();
  ASSERT_TRUE(store_->Flush().ok());
  const Entry lost = log_.Batch(kStartUs, {Enqueue({"c"})});
  Apply({lost});
  Reopen();
  EXPECT_EQ(store_->applied(), flushed);
  EXPECT_EQ(store_->task_count(), 2U);
  Apply({lost});
  EXPECT_EQ(store_->task_count(), 3U);
  EXPECT_EQ(hints_.next_due_us, kStartUs + 30 * kSecondUs);
}

TEST_F(StoreTest, EntriesThatWriteMuchGoToDiskBeforeAllAreApplied) {
  std::vector<Entry> entries;
  for (int i = 0; i < 140; ++i) {
    storage::v1::Command command = Enqueue({std::to_string(i)});
    command.mutable_enqueue()->mutable_tasks(0)->set_payload(std::string(1 << 20, 'x'));
    entries.push_back(log_.Batch(kStartUs, {command}));
  }
  Apply(entries);
  Reopen();
  EXPECT_GT(store_->applied().index, 0U);
  EXPECT_LT(store_->applied().index, entries.size());
  EXPECT_EQ(store_->task_count(), store_->applied().index);
}

TEST_F(StoreTest, AStoreReportsThatItIsBehindBeforeApplyingBlocks) {
  std::vector<bool> reports;
  store_->WatchLag([&](bool behind) { reports.push_back(behind); });
  // No buffer counts as written during one call. So 65 MiB are still on their way when 35 more have come.
  std::vector<Entry> entries;
  for (int i = 0; i < 100; ++i) {
    storage::v1::Command command = Enqueue({std::to_string(i)});
    command.mutable_enqueue()->mutable_tasks(0)->set_payload(std::string(1 << 20, 'x'));
    entries.push_back(log_.Batch(kStartUs, {command}));
  }
  Apply(entries);
  ASSERT_TRUE(store_->Flush().ok());
  store_->WatchLag(nullptr);
  EXPECT_THAT(reports, ElementsAre(false, true, false));
}

TEST_F(StoreTest, ANewStoreIsEmpty) {
  EXPECT_EQ(store_->applied(), queue::AppliedState());
  EXPECT_EQ(reads()->GetQueue("q").status().code(), absl::StatusCode::kNotFound);
  Reopen();
  EXPECT_EQ(store_->applied(), queue::AppliedState());
}

TEST_F(StoreTest, QueuesAreReadWithTheIndexTheyReflect) {
  Apply({log_.Batch(kStartUs, {Enqueue({"a"}, "one"), Enqueue({"a", "b"}, "two"), Enqueue({"a"}, "three")})});
  const absl::StatusOr<api::QueueStatsPage> two = reads()->GetQueue("two");
  ASSERT_TRUE(two.ok());
  EXPECT_EQ(two->index, 1U);
  EXPECT_EQ(two->cluster_time_us, kStartUs);
  EXPECT_EQ(two->queues[0].ready, 2U);
  EXPECT_EQ(reads(kStartUs + 10)->GetQueue("two")->queues[0].oldest_age, absl::Microseconds(10));

  absl::StatusOr<api::QueueStatsPage> page = reads()->ListQueues("", 2);
  ASSERT_TRUE(page.ok());
  ASSERT_THAT(page->queues, SizeIs(2));
  EXPECT_EQ(page->queues[0].queue, "one");
  EXPECT_EQ(page->queues[1].queue, "three");
  EXPECT_EQ(page->next, "two");
  page = reads()->ListQueues(page->next, 2);
  ASSERT_THAT(page->queues, SizeIs(1));
  EXPECT_EQ(page->next, "");
}

TEST_F(StoreTest, TasksCanBeInspectedWhileAnotherProcessHasTheStateOpen) {
  Apply({log_.Batch(kStartUs, {Enqueue({"a", "b"}), LeaseUpTo(1)})});
  ASSERT_TRUE(store_->Flush().ok());
  const absl::StatusOr<std::unique_ptr<Store>> reader = Open(/*read_only=*/true);
  ASSERT_TRUE(reader.ok()) << reader.status();
  std::vector<std::string> seen;
  const absl::Status visited = (*reader)->VisitTasks([&](const TaskView& task) {
    seen.push_back(std::string(task.task_id) + "=" + std::string(task.payload) + " " + std::string(task.worker_id));
    return true;
  });
  EXPECT_TRUE(visited.ok());
  EXPECT_THAT(seen, ElementsAre("a=x w", "b=x "));
  EXPECT_EQ((*reader)->applied(), store_->applied());
  std::vector<EntryResult> results;
  EXPECT_EQ((*reader)->Apply({}, &results, &hints_).code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(StoreTest, AStateThatIsOpenCannotBeOpenedForWriting) {
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(StoreTest, ReadingAMissingStoreCreatesNothing) {
  const std::string nowhere = directory_ / "nowhere";
  EXPECT_EQ(Store::Open({.directory = nowhere, .read_only = true}).status().code(), absl::StatusCode::kNotFound);
  EXPECT_FALSE(std::filesystem::exists(nowhere));
}

TEST_F(StoreTest, AnotherFormatIsRefused) {
  for (const char version : {4, 12}) {
    SetFormat(version);
    const absl::Status status = Open().status();
    EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_THAT(std::string(status.message()), HasSubstr("has format " + std::to_string(version)));
  }
}

TEST_F(StoreTest, CompactionNeedNotRewriteABacklog) {
  constexpr int kTasks = 200;
  for (int round = 0; round < 3; ++round) {
    for (const char* queue : {"a", "b"}) {
      std::vector<std::string> ids;
      for (int i = 0; i < kTasks; ++i) ids.push_back("task-" + std::to_string(100000 + round * kTasks + i));
      storage::v1::Command command = Enqueue(ids, queue);
      for (auto& task : *command.mutable_enqueue()->mutable_tasks()) task.set_payload(std::string(4000, 'x'));
      Apply({log_.Batch(kStartUs, {command})});
    }
    ASSERT_TRUE(store_->Flush().ok());
  }
  uint64_t contents = 0;
  for (const rocksdb::LiveFileMetaData& file : CloseAndListFiles()) {
    if (file.smallestkey[0] != static_cast<char>(queue::RowKind::kLine)) continue;
    EXPECT_GT(file.level, 0) << file.name;
    ++contents;
  }
  EXPECT_EQ(contents, 6U);
}

// How much of the tables in `directory` is in the system's file cache.
size_t CachedTableBytes(const std::filesystem::path& directory) {
  const auto page_bytes = static_cast<size_t>(getpagesize());
  size_t cached = 0;
  for (const auto& file : std::filesystem::directory_iterator(directory)) {
    if (file.path().extension() != ".sst") continue;
    const int fd = open(file.path().c_str(), O_RDONLY | O_CLOEXEC);
    void* const mapped = mmap(nullptr, file.file_size(), PROT_READ, MAP_SHARED, fd, 0);
    std::vector<unsigned char> pages(file.file_size() / page_bytes + 1);
    EXPECT_EQ(mincore(mapped, file.file_size(), pages.data()), 0) << file.path();
    for (const unsigned char page : pages) cached += (page & 1U) * page_bytes;
    munmap(mapped, file.file_size());
    close(fd);
  }
  return cached;
}

TEST_F(StoreTest, AFreshBacklogAndItsCopyStayInTheFileCache) {
  constexpr size_t kTasks = 1000;
  std::mt19937 random(1);
  std::string payload(8000, '\0');
  std::ranges::generate(payload, [&] { return static_cast<char>(random()); });  // so that it can't be compressed
  const size_t most = kTasks * payload.size() * 9 / 10;
  for (size_t i = 0; i < kTasks; ++i) Apply({log_.Batch(kStartUs, {EnqueueTasks({Task(std::to_string(i), payload)})})});
  ASSERT_EQ(store_->Flush(), absl::OkStatus());
  EXPECT_GT(CachedTableBytes(directory_ / "state"), most);

  const std::unique_ptr<StateReader> reader = store_->CopyState().value();
  const std::unique_ptr<StateWriter> writer = StateWriter::Create(directory_ / "copy").value();
  for (std::string chunk = reader->Next().value(); !chunk.empty(); chunk = reader->Next().value()) {
    ASSERT_EQ(writer->Add(chunk), absl::OkStatus());
  }
  ASSERT_EQ(writer->Finish(reader->totals(), reader->applied()), absl::OkStatus());
  EXPECT_GT(CachedTableBytes(directory_ / "copy"), most);
}

int64_t BlocksRead() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  return used.ru_inblock;
}

// What a read of these bytes past the cache adds to BlocksRead. That is nothing in memory, and nothing with FUSE.
int64_t BlocksOfADirectRead(const std::filesystem::path& path, const std::string& bytes) {
  std::ofstream(path) << bytes;
  const int64_t before = BlocksRead();
  const int fd = open(path.c_str(), O_RDONLY | O_DIRECT);
  alignas(4096) char page[4096];
  while (read(fd, page, sizeof page) > 0) {
  }
  close(fd);
  return std::min<int64_t>(BlocksRead() - before, std::ssize(bytes) / 512);
}

TEST_F(StoreTest, ANewFileIsCheckedOnTheDiskAndStaysCached) {
  std::mt19937 random(1);
  std::string payload(1'000'000, '\0');
  std::ranges::generate(payload, [&] { return static_cast<char>(random()); });
  Apply({log_.Batch(kStartUs, {EnqueueTasks({Task("a", payload)})})});
  ASSERT_EQ(store_->Flush(), absl::OkStatus());
  const int64_t blocks = BlocksOfADirectRead(directory_ / "sample", payload);
  const int64_t before = BlocksRead();
  while (!store_->CheckNextFile().last) {
  }
  EXPECT_GE(BlocksRead() - before, blocks);
  EXPECT_GT(CachedTableBytes(directory_ / "state"), payload.size());
}

TEST_F(StoreTest, MoreQueuesAndGroupsMakeNoMoreFiles) {
  std::vector<storage::v1::TaskToAdd> tasks = {Task("plain", std::string(2000, 'x'))};
  for (int i = 0; i < 10; ++i) {
    tasks.emplace_back(Task(std::to_string(i), std::string(200, 'x')))
        .set_group(std::string(50, 'g') + std::to_string(i));
  }
  for (const int queues : {500, 2000}) {
    std::filesystem::remove_all(directory_);
    log_ = Log();
    Reopen();
    for (int i = 0; i < queues; ++i) Apply({log_.Batch(kStartUs, {EnqueueTasks(tasks, std::to_string(i))})});
    ASSERT_TRUE(store_->Flush().ok());
    EXPECT_THAT(CloseAndListFiles(), SizeIs(::testing::Le(10))) << queues << " queues";
  }
}

TEST_F(StoreTest, AListOfQueuesFollowsTheOldestTask) {
  const auto oldest = [this] {
    return reads(kStartUs + 10)->ReadQueuePage("", 1, node::WithDemand::kLeftOut).value().queues.at(0).longest_wait;
  };
  Apply({log_.Batch(kStartUs, {Enqueue({"a"})})});
  EXPECT_EQ(oldest(), absl::Microseconds(10));
  Apply({log_.Batch(kStartUs + 1, {Enqueue({"b"}), LeaseUpTo(1)})});
  EXPECT_EQ(oldest(), absl::Microseconds(9));
}

TEST_F(StoreTest, ForgottenTasksLeaveTheDisk) {
  constexpr int kTasks = 4000;
  for (int i = 0; i < kTasks; i += 1000) {
    std::vector<std::string> ids;
    for (int j = i; j < i + 1000; ++j) ids.push_back(std::string(100, 'x') + std::to_string(j));
    const auto leased = Apply({log_.Batch(kStartUs, {Enqueue(ids), LeaseUpTo(1000)})});
    Command acks = Ack("", 0);
    acks.mutable_ack()->clear_leases();
    for (const auto& task : leased[0].results[1].lease().tasks()) {
      storage::v1::Lease* lease = acks.mutable_ack()->add_leases();
      lease->set_task_id(task.task_id());
      lease->set_token(task.token());
    }
    Apply({log_.Batch(kStartUs, {acks})});
  }
  ASSERT_TRUE(store_->Flush().ok());
  for (int i = 0; i < 5; ++i) Apply({log_.Batch(kStartUs + kWindowUs, {})});
  ASSERT_TRUE(store_->Flush().ok());
  uint64_t bytes = 0;
  for (const rocksdb::LiveFileMetaData& file : CloseAndListFiles()) {
    if (file.largestkey[0] == 'X') bytes += file.size;
  }
  EXPECT_LT(bytes, uint64_t{kTasks} * 100 / 2) << "lists of forgotten tasks are still there";
}

// RocksDB takes a new file over by a link, and a crash can leave the file's old name behind.
TEST_F(StoreTest, AFileWithTwoNamesIsNotOverwritten) {
  Apply({log_.Batch(kStartUs, {Enqueue({"a", "b"})})});
  ASSERT_TRUE(store_->Flush().ok());
  const std::vector<rocksdb::LiveFileMetaData> files = CloseAndListFiles();
  ASSERT_FALSE(files.empty());
  for (size_t i = 0; i < files.size(); ++i) {
    const std::filesystem::path state = directory_ / "state";
    std::filesystem::create_hard_link(state / files[i].relative_filename,
                                      state / ("incoming-" + std::to_string(i) + ".sst"));
  }
  Reopen();
  Apply({log_.Batch(kStartUs, {Enqueue({"c"})})});
  ASSERT_TRUE(store_->Flush().ok());
  Reopen();
  const std::vector<EntryResult> results = Apply({log_.Batch(kStartUs, {LeaseUpTo(9)})});
  EXPECT_EQ(results[0].results[0].lease().tasks_size(), 3);
}

TEST_F(StoreTest, DamageIsReported) {
  Apply({log_.Batch(kStartUs, {Enqueue({"a"})})});
  ASSERT_TRUE(store_->Flush().ok());
  store_.reset();
  for (const auto& file : std::filesystem::directory_iterator(directory_ / "state")) {
    if (file.path().extension() == ".sst") std::filesystem::resize_file(file.path(), file.file_size() / 2);
  }
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss);
}

TEST_F(StoreTest, ReadersSeeWholeBatchesWhileEntriesAreApplied) {
  std::atomic<bool> stop = false;
  std::atomic<int> pages = 0;
  std::thread reader([&] {
    while (!stop) {
      const absl::StatusOr<api::QueueStatsPage> page = reads()->GetQueue("q");
      if (!page.ok()) continue;
      EXPECT_EQ(page->queues[0].ready, page->index);
      EXPECT_GE(store_->applied().index, 1U);
      ++pages;
    }
  });
  // Until the reader has seen enough pages, but not forever.
  for (int i = 0; i < 20'000 && (i < 200 || pages < 20); ++i) {
    Apply({log_.Batch(kStartUs, {Enqueue({"t" + std::to_string(i)})})});
  }
  stop = true;
  reader.join();
  EXPECT_GE(pages, 20);
}

storage::v1::Command BeginComparison() {
  storage::v1::Command command;
  command.mutable_verify()->set_begin(true);
  return command;
}

// While the entry waits for one flush, another one can write the entry's rows, and leave it an empty buffer.
TEST_F(StoreTest, DigestsAreMadeWhileOthersFlush) {
  std::vector<std::jthread> flushers;
  flushers.reserve(3);
  for (int i = 0; i < 3; ++i) {
    flushers.emplace_back([this](const std::stop_token& stop) {
      while (!stop.stop_requested() && store_->Flush().ok()) std::this_thread::yield();
    });
  }
  const std::atomic<bool> stopping = false;
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 3; ++i) {
      Apply({log_.Batch(kStartUs, {})});
      std::this_thread::yield();
      Apply({log_.Batch(kStartUs, {BeginComparison()})});
    }
    const absl::StatusOr<storage::v1::StateDigest> digest = store_->Digest(stopping);
    ASSERT_TRUE(digest.ok()) << digest.status();
    ASSERT_EQ(digest->index(), store_->applied().index);
  }
}

TEST_F(StoreTest, AComparisonCanBeginInTheEntryThatEndsAnother) {
  storage::v1::Command report;
  report.mutable_verify()->mutable_digest()->set_node_id(2);
  Apply({log_.Batch(kStartUs, {BeginComparison(), report})});
  const absl::StatusOr<storage::v1::StateDigest> digest = store_->Digest(std::atomic<bool>(false));
  ASSERT_TRUE(digest.ok()) << digest.status();
  EXPECT_EQ(digest->index(), 1U);
}

TEST_F(StoreTest, ManyTasksGoThroughBuffersAndFiles) {
  constexpr int kTasks = 3000;
  for (int i = 0; i < kTasks; i += 100) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int j = i; j < i + 100; ++j) tasks.push_back(Task("t" + std::to_string(j), std::string(200, 'x')));
    Apply({log_.Batch(kStartUs, {EnqueueTasks(tasks)})});
    if (i % 1000 == 0) {
      ASSERT_TRUE(store_->Flush().ok());
    }
  }
  int next = 0;
  while (next < kTasks) {
    const std::vector<EntryResult> leased = Apply({log_.Batch(kStartUs, {LeaseUpTo(100)})});
    std::vector<Command> acks;
    for (const auto& task : leased[0].results[0].lease().tasks()) {
      EXPECT_EQ(task.task_id(), "t" + std::to_string(next++));
      acks.push_back(Ack(task.task_id(), task.token()));
    }
    ASSERT_FALSE(acks.empty());
    Apply({log_.Batch(kStartUs, acks)});
    if (next % 1000 == 0) {
      ASSERT_TRUE(store_->Flush().ok());
    }
  }
  EXPECT_EQ(store_->task_count(), 0U);
}

// Random commands for a few tasks, so that tasks in every state get every command. Mostly uses real leases.
class RandomCommands {
 public:
  explicit RandomCommands(uint32_t seed) : random_(seed) {}

  int Below(int bound) { return std::uniform_int_distribution<int>(0, bound - 1)(random_); }

  Command Next() {
    const std::string queue = Below(3) == 0 ? "p" : "q";
    const std::pair<std::string, uint64_t> lease = Lease();
    switch (Below(10)) {
      case 0:
      case 1:
      case 2:
        return RandomEnqueue(queue);
      case 3:
      case 4:
      case 5:
        return LeaseUpTo(static_cast<uint32_t>(1 + Below(4)), Below(2) == 0 ? "" : "r" + std::to_string(Below(6)),
                         "w" + std::to_string(Below(2)), (1 + Below(5)) * kSecondUs, queue);
      case 6:
        return Nack(lease.first, lease.second, Below(2) * Below(4) * kSecondUs, queue);
      case 7:
        return Below(2) == 0 ? Extend(lease.first, lease.second, Below(6) * kSecondUs, queue)
                             : Release(lease.first, lease.second, queue);
      default:
        return Ack(lease.first, lease.second, queue);
    }
  }

  void Learn(const EntryResult& result) {
    for (const auto& command : result.results) {
      for (const auto& task : command.lease().tasks()) leases_.emplace_back(task.task_id(), task.token());
    }
    if (leases_.size() > 20) leases_.erase(leases_.begin(), leases_.end() - 20);
  }

 private:
  Command RandomEnqueue(const std::string& queue) {
    Command command;
    command.mutable_enqueue()->set_queue(queue);
    command.mutable_enqueue()->set_dedup_window_us(queue == "p" ? 0 : 10 * kSecondUs);
    command.mutable_enqueue()->set_atomic(Below(3) == 0);
    for (int i = 1 + Below(4); i > 0; --i) {
      auto* task = command.mutable_enqueue()->add_tasks();
      task->set_task_id("t" + std::to_string(Below(60)));
      task->set_payload(std::string(Below(20) == 0 ? 5000 : 10, static_cast<char>('a' + Below(2) * Below(2))));
      if (Below(4) == 0) task->set_delay_us(Below(8) * kSecondUs);
    }
    return command;
  }
  // One of the newest leases, sometimes with a wrong token.
  std::pair<std::string, uint64_t> Lease() {
    if (leases_.empty()) return {"t1", 1};
    std::pair<std::string, uint64_t> lease = leases_[static_cast<size_t>(Below(static_cast<int>(leases_.size())))];
    if (Below(8) == 0) ++lease.second;
    return lease;
  }

  std::mt19937 random_;
  std::vector<std::pair<std::string, uint64_t>> leases_;
};

std::string Text(const EntryResult& result) {
  std::string text = std::to_string(result.index);
  for (const auto& command : result.results) text += "\n" + command.ShortDebugString();
  return text;
}

// Checks that the counters match the tasks, and that tokens never fall.
void CheckState(const MapTable& table, std::map<std::string, uint64_t>* tokens) {
  std::map<std::string, queue::QueueCounts> counted;
  queue::VisitTasks(queue::MapSnapshot(table), [&](const TaskView& task) {
    queue::QueueCounts& counts = counted[std::string(task.queue)];
    if (task.state == queue::TaskState::kReady) ++counts.ready;
    if (task.state == queue::TaskState::kLeased) ++counts.leased;
    if (task.state == queue::TaskState::kDelayed) ++counts.delayed;
    uint64_t& token = (*tokens)[std::string(task.queue) + "/" + std::string(task.task_id)];
    EXPECT_TRUE(task.token == 0 || task.token >= token);
    token = std::max(token, task.token);
    return true;
  });
  queue::VisitQueues(table, "", [&](std::string_view name, const queue::QueueCounts& counts) {
    const queue::QueueCounts& expected = counted[std::string(name)];
    EXPECT_EQ(counts.ready, expected.ready);
    EXPECT_EQ(counts.leased, expected.leased);
    EXPECT_EQ(counts.delayed, expected.delayed);
    EXPECT_EQ(counts.oldest_ready_enqueued_us.has_value(), counts.ready > 0);
    return true;
  });
}

TEST_F(StoreTest, MemoryAndRocksDbGiveTheSameResultsDespiteCrashes) {
  for (uint32_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    store_.reset();
    std::filesystem::remove_all(directory_);
    Reopen();
    RandomCommands random(seed);
    MapTable table;
    TaskMachine machine(&table);
    Log log;
    std::vector<Entry> entries;         // all of them
    std::vector<std::string> expected;  // their results
    std::vector<uint64_t> hashes;       // state hashes after them
    std::map<std::string, uint64_t> tokens;
    int64_t now_us = kStartUs;
    size_t applied = 0;  // by the store
    while (entries.size() < 400) {
      for (int more = 1 + random.Below(4); more > 0; --more) {
        now_us += random.Below(2) * random.Below(3 * kSecondUs);
        if (random.Below(40) == 0) {
          entries.push_back(log.Barrier(now_us, now_us + random.Below(6) * kSecondUs));
        } else {
          std::vector<Command> commands;
          for (int i = random.Below(6); i > 0; --i) commands.push_back(random.Next());
          entries.push_back(log.Batch(now_us, commands));
        }
        const EntryResult result = machine.Apply(entries.back(), Results::kWanted);
        random.Learn(result);
        expected.push_back(Text(result));
        hashes.push_back(machine.applied().state_hash);
      }
      CheckState(table, &tokens);
      const std::vector<Entry> some(entries.begin() + static_cast<ptrdiff_t>(applied), entries.end());
      for (const EntryResult& result : Apply(some)) EXPECT_EQ(Text(result), expected[applied++]);
      ASSERT_EQ(store_->applied().state_hash, hashes.back());
      EXPECT_EQ(hints_.next_due_us == 0, machine.TakeHints().next_due_us == 0);
      if (random.Below(15) == 0) {
        ASSERT_TRUE(store_->Flush().ok());
      }
      if (random.Below(25) == 0) {
        Reopen();
        applied = store_->applied().index;
        EXPECT_EQ(store_->applied().state_hash, applied == 0 ? 0 : hashes[applied - 1]);
      }
    }
    std::vector<std::string> tasks;
    queue::VisitTasks(queue::MapSnapshot(table), [&](const TaskView& task) {
      tasks.push_back(std::string(task.task_id) + std::string(task.payload));
      return true;
    });
    if (applied < entries.size()) Apply({entries.begin() + static_cast<ptrdiff_t>(applied), entries.end()});
    size_t at = 0;
    const absl::Status visited = store_->VisitTasks([&](const TaskView& task) {
      EXPECT_EQ(tasks.at(at++), std::string(task.task_id) + std::string(task.payload));
      return true;
    });
    EXPECT_TRUE(visited.ok());
    EXPECT_EQ(at, tasks.size());
    if (HasFailure()) return;
  }
}

// A small disk for one test. Needs permission to mount.
class SmallDisk {
 public:
  SmallDisk(std::filesystem::path path, const std::string& size) : path_(std::move(path)) {
    std::filesystem::create_directories(path_);
    mounted_ = mount("none", path_.c_str(), "tmpfs", 0, ("size=" + size).c_str()) == 0;
  }
  ~SmallDisk() {
    if (mounted_) umount2(path_.c_str(), MNT_DETACH);
  }
  bool mounted() const { return mounted_; }
  // Fills the disk. Free undoes that.
  void Fill() {
    const int fd = open((path_ / "ballast").c_str(), O_CREAT | O_WRONLY, 0600);
    const std::string block(64 << 10, 'x');
    while (write(fd, block.data(), block.size()) > 0) {
    }
    close(fd);
  }
  void Free() { std::filesystem::remove(path_ / "ballast"); }

 private:
  std::filesystem::path path_;
  bool mounted_ = false;
};

TEST_F(StoreTest, AFullDiskDelaysTheFlushAndLosesNothing) {
  store_.reset();
  std::filesystem::remove_all(directory_);
  SmallDisk disk(directory_, "48m");
  if (!disk.mounted()) GTEST_SKIP() << "no permission to mount a small disk";
  Reopen();
  Apply({log_.Batch(kStartUs, {Enqueue({"a", "b"})})});
  disk.Fill();
  EXPECT_TRUE(absl::IsResourceExhausted(store_->Flush()));
  EXPECT_TRUE(absl::IsResourceExhausted(store_->Flush())) << "still";
  Apply({log_.Batch(kStartUs, {Enqueue({"c"})})});
  EXPECT_EQ(store_->task_count(), 3U) << "the store still works in memory";
  EXPECT_TRUE(absl::IsResourceExhausted(Open().status())) << "but does not open without free space";
  disk.Free();
  absl::Status flushed;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  do {
    flushed = store_->Flush();
  } while (absl::IsResourceExhausted(flushed) && std::chrono::steady_clock::now() < deadline);
  ASSERT_TRUE(flushed.ok()) << flushed;
  Reopen();
  EXPECT_EQ(store_->task_count(), 3U);
  store_.reset();
}

// A disk can fill up between any two writes. Here only small files can be written, so a log file would be the first to
// fail.
TEST_F(StoreTest, FlushesAndCompactionsGoOnWhenLargeFilesCannotGrow) {
  constexpr uint64_t kFlushes = 30;
  rlimit before;
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small = {.rlim_cur = 16 << 10, .rlim_max = before.rlim_max};
  const sighandler_t handler = signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  absl::Status flushed;
  for (uint64_t i = 0; i < kFlushes; ++i) {
    Apply({log_.Batch(kStartUs, {Enqueue({std::to_string(i)})})});
    flushed.Update(store_->Flush());
  }
  store_.reset();
  setrlimit(RLIMIT_FSIZE, &before);
  signal(SIGXFSZ, handler);
  EXPECT_TRUE(flushed.ok()) << flushed;
  Reopen();
  EXPECT_EQ(store_->task_count(), kFlushes);
}

TEST(ManifestGuard, EndsTheProcessOnlyIfAManifestFindsNoRoom) {
  struct FullFile final : rocksdb::FSWritableFileWrapper {
    FullFile() : FSWritableFileWrapper(nullptr) {}
    using FSWritableFileWrapper::Append;
    rocksdb::IOStatus Append(const rocksdb::Slice&, const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
      return rocksdb::IOStatus::NoSpace();
    }
  };
  struct FullDisk final : rocksdb::FileSystemWrapper {
    FullDisk() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
    const char* Name() const override { return "FullDisk"; }
    rocksdb::IOStatus NewWritableFile(const std::string&, const rocksdb::FileOptions&,
                                      std::unique_ptr<rocksdb::FSWritableFile>* file,
                                      rocksdb::IODebugContext*) override {
      *file = std::make_unique<FullFile>();
      return rocksdb::IOStatus::OK();
    }
  };
  const std::unique_ptr<rocksdb::Env> env =
      rocksdb::NewCompositeEnv(GuardManifests(std::make_shared<FullDisk>(), {8, 9, 1}));
  const auto write = [&](const std::string& path) {
    std::unique_ptr<rocksdb::WritableFile> file;
    const rocksdb::Status opened = env->NewWritableFile(path, &file, {});
    return opened.ok() ? file->Append("record") : opened;
  };
  EXPECT_TRUE(write("/MANIFEST-folder/000007.sst").IsNoSpace());
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(write("/store/MANIFEST-000007"), ::testing::ExitedWithCode(1), "node_failed part=store.*No space");
}

TEST(RocksVersions, ThoseThatLoseTheirManifestAreKnown) {
  EXPECT_FALSE(LosesManifestOnFullDisk({7, 8, 3}));
  EXPECT_TRUE(LosesManifestOnFullDisk({8, 9, 1}));
  EXPECT_TRUE(LosesManifestOnFullDisk({9, 4, 1}));
  EXPECT_FALSE(LosesManifestOnFullDisk({9, 10, 0}));
}

TEST(RocksVersions, ThoseWhoseReadersDeleteFilesAreKnown) {
  for (const RocksVersion& bad : {RocksVersion(11, 1, 0), {11, 1, 1}, {11, 2, 0}, {11, 5, 3}}) {
    EXPECT_TRUE(ReaderDeletesFiles(bad)) << ::testing::PrintToString(bad);
  }
  for (const RocksVersion& good : {RocksVersion(9, 10, 0), {11, 0, 4}, {11, 1, 2}, {11, 6, 0}, {12, 1, 0}}) {
    EXPECT_FALSE(ReaderDeletesFiles(good)) << ::testing::PrintToString(good);
  }
}

}  // namespace
}  // namespace fila::store
