// A failed write or sync is final. The journal does not retry, reports nothing as synced afterwards, and the next start
// bypasses the kernel's cache.
#include <future>

#include "tests/unit/server/journal/journal_fixture.h"

namespace fila::journal {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class JournalFailureTest : public JournalTest {
 protected:
  JournalOptions FailingOptions() {
    JournalOptions options = Options();
    options.disk = &disk_;
    return options;
  }

  bool WasStopped() const { return std::filesystem::exists(directory_.path() + "/STOPPED"); }

  FailingDisk disk_;
};

TEST_F(JournalFailureTest, AFailureIsFinal) {
  Opened opened(FailingOptions());
  ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next("1"))).ok());
  disk_.FailWritesTo("0000000001.seg", absl::InternalError("EIO"));
  EXPECT_THAT(opened.Await(opened.AppendEntry(chain_.Next("2"))).message(), HasSubstr("EIO"));
  disk_.FailWritesTo("", absl::OkStatus());
  for (int i = 0; i < 10; ++i) opened.AppendEntry(chain_.Next("more"));
  opened.journal->Stop();
  EXPECT_EQ(opened.synced().back(), 1U);
  EXPECT_EQ(opened.failures().size(), 1U);
  EXPECT_FALSE(opened.journal->Read(1, 1, 1000).ok());
  EXPECT_FALSE(WasStopped()) << "so the next start bypasses the kernel's cache";
  const Opened again(UnsyncedOptions());
  EXPECT_TRUE(again.status.ok()) << again.status;
}

// The kernel reports a failed sync only once. A start that fails must not let the next one trust the cache.
TEST_F(JournalFailureTest, OnlyAStopWithEverythingSyncedLetsTheNextStartTrustTheCache) {
  {
    Opened opened(FailingOptions());
    ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next("1"))).ok());
    EXPECT_FALSE(WasStopped());
  }
  EXPECT_TRUE(WasStopped());
  disk_.FailOnce(0, absl::InternalError("EIO"));
  EXPECT_FALSE(Opened(FailingOptions()).status.ok());
  EXPECT_FALSE(WasStopped());
  EXPECT_TRUE(Opened(FailingOptions()).status.ok());
  EXPECT_TRUE(WasStopped());
}

// Fails each operation of a workload in turn. Everything that was reported as synced must survive.
TEST_F(JournalFailureTest, SyncedRecordsSurviveAnyFailure) {
  for (const absl::Status& failure : {absl::InternalError("EIO"), absl::ResourceExhaustedError("ENOSPC")}) {
    bool reached = true;
    for (int operation = 0; reached; ++operation) {
      SCOPED_TRACE(operation);
      std::filesystem::remove_all(directory_.path() + "/journal");
      Chain chain;
      FailingDisk disk;
      disk.FailOnce(operation, failure);
      std::vector<Entry> entries;
      uint64_t reported = 0;
      {
        JournalOptions options = Options();
        options.disk = &disk;
        options.segment_bytes = 8 << 10;
        Opened opened(options);
        for (int i = 0; i < 12 && opened.status.ok(); ++i) {
          entries.push_back(chain.Next(std::string(1000, 'w')));
          if (!opened.Await(opened.AppendEntry(entries.back())).ok()) break;
        }
        if (opened.status.ok()) opened.journal->Stop();
        if (!opened.synced().empty()) reported = opened.synced().back();
      }
      reached = disk.failed();
      const Opened again(UnsyncedOptions());
      ASSERT_TRUE(again.status.ok()) << again.status;
      ASSERT_GE(again.recovered.last_index, reported);
      for (uint64_t i = 0; i < reported; ++i) {
        ASSERT_EQ(again.recovered.entries[i].header, entries[i].header);
        ASSERT_FALSE(again.recovered.entries[i].faulty);
      }
    }
  }
}

TEST_F(JournalFailureTest, AFullDiskIsOnlyFatalOnceTheSpaceIsNeeded) {
  WriteEach({});  // creates segment 1 and perhaps the spare one
  std::filesystem::remove(Segment(2));
  disk_.FailWritesTo(".seg.new", absl::ResourceExhaustedError("ENOSPC"));
  Opened opened(FailingOptions());
  ASSERT_TRUE(opened.status.ok());
  uint64_t last = 0;
  for (int i = 0; i < 40; ++i) {
    last = opened.AppendEntry(chain_.Next(std::string(1000, 'f')));
    ASSERT_TRUE(opened.Await(last).ok()) << "segment 1 has room";
  }
  EXPECT_THAT(opened.failures(), IsEmpty());
  absl::Status status;
  for (int i = 0; i < 40 && status.ok(); ++i) {
    status = opened.Await(opened.AppendEntry(chain_.Next(std::string(1000, 'f'))));
  }
  EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted);
}

TEST_F(JournalFailureTest, AFullDiskAtTheFirstStartLeavesNothingBehind) {
  disk_.FailWritesTo(".seg.new", absl::ResourceExhaustedError("ENOSPC"));
  EXPECT_EQ(Opened(FailingOptions()).status.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(std::filesystem::is_empty(directory_.path() + "/journal")) << "the space is free for others";
  disk_.FailWritesTo("", absl::OkStatus());
  Opened opened(FailingOptions());
  ASSERT_TRUE(opened.status.ok()) << opened.status;
  EXPECT_TRUE(opened.Await(opened.AppendEntry(chain_.Next("1"))).ok());
}

TEST_F(JournalFailureTest, AHungSyncBlocksNoCalls) {
  HungDisk disk;
  JournalOptions options = Options();
  options.disk = &disk;
  Opened opened(options);
  ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next("1"))).ok());
  disk.Hold();
  opened.AppendEntry(chain_.Next("2"));
  ASSERT_TRUE(disk.AwaitHungSync());
  // Use another thread, so that the test notices if one of these calls waits for the disk.
  std::future<uint64_t> calls = std::async(std::launch::async, [&] {
    for (int i = 3; i <= 1000; ++i) opened.AppendEntry(chain_.Next(std::to_string(i)));
    opened.journal->Release(1, 1);
    EXPECT_EQ(opened.journal->first_index(), 1U);
    EXPECT_THAT(BodiesOf(*opened.journal, 1, 1), ElementsAre("1"));
    return opened.Append({WriteMetadata{opened.recovered.metadata}});
  });
  EXPECT_EQ(calls.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  EXPECT_THAT(opened.synced(), ElementsAre(1));
  disk.LetGo();
  EXPECT_TRUE(opened.Await(calls.get()).ok());
  EXPECT_THAT(opened.synced(), ElementsAre(1, 2, 1000, 1001)) << "records that arrive during a sync share the next one";
}

TEST_F(JournalFailureTest, AFailedMetadataWriteIsFinalToo) {
  Opened opened(FailingOptions());
  disk_.FailWritesTo("/metadata", absl::InternalError("EIO"));
  Metadata metadata = opened.recovered.metadata;
  metadata.promised = {.round = 3, .node = NodeId{1}};
  const uint64_t last = opened.Append({AppendEntry{.entry = chain_.Next("1")}, WriteMetadata{metadata}});
  EXPECT_FALSE(opened.Await(last).ok());
  EXPECT_EQ(opened.synced().back(), 1U);
}

class JournalZerosTest : public JournalTest {
 protected:
  static constexpr uint64_t kBytes = 4 << 20;

  // Counts the zeros from segment 3 on. Segment 2 is prepared before the first frame.
  struct CountingDisk : UnsyncedDisk {
    absl::Status Write(const File& file, uint64_t offset, std::string_view bytes) override {
      if (IsAllZero(bytes) && std::filesystem::path(file.path()).filename() >= "0000000003") zeros += bytes.size();
      return Disk::Write(file, offset, bytes);
    }
    std::atomic<uint64_t> zeros = 0;
  };

  JournalOptions CountingOptions() {
    JournalOptions options = Options();
    options.disk = &disk_;
    options.segment_bytes = kBytes;
    return options;
  }
  void Add(Opened& opened, int frames, size_t bytes) {
    for (int i = 0; i < frames; ++i) {
      bodies_.emplace_back(bytes, static_cast<char>('a' + i % 26));
      ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next(bodies_.back()))).ok());
    }
  }

  CountingDisk disk_;
  std::vector<std::string> bodies_;
};

TEST_F(JournalZerosTest, LargeFramesGetNoZerosAndSmallOnesMoveOnToAFilledSegment) {
  {
    Opened opened(CountingOptions());
    Add(opened, 31, 256 << 10);  // 15 fit into a segment
    ASSERT_EQ(Frames(3).size(), 1U);
    ASSERT_TRUE(WaitForFile(Segment(4)));
    EXPECT_EQ(disk_.zeros, 0U);
    Add(opened, 100, 10);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (disk_.zeros < kBytes - kSegmentHeaderBytes) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline) << "the spare segment is not filled";
      std::this_thread::yield();
    }
    EXPECT_THAT(Frames(4), IsEmpty()) << "a short lull is no reason to leave";
    while (Frames(4).empty() && !HasFailure()) Add(opened, 1, 10);
    EXPECT_LT(Frames(3).back().end, kBytes - 4096);
  }
  const Opened again(CountingOptions());
  ASSERT_TRUE(again.status.ok()) << again.status;
  const absl::StatusOr<std::vector<Entry>> read = again.journal->Read(1, bodies_.size(), 4 * kBytes);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_TRUE(std::ranges::equal(*read, bodies_, {}, [](const Entry& entry) { return *entry.body; }));
}

}  // namespace
}  // namespace fila::journal
