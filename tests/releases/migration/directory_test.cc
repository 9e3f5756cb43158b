// Migrations of a data directory that are interrupted, fail, or must not begin.
#include "server/migration/directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/crc32c.h"
#include "server/journal/frame.h"
#include "server/journal/journal.h"
#include "server/journal/metadata_file.h"
#include "tests/integration/process.h"
#include "tests/releases/migration/old_data.h"

namespace fila::testing {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

// Calls `before` ahead of each operation that changes the disk. An error fails that operation.
class WatchedDisk final : public journal::Disk {
 public:
  explicit WatchedDisk(std::function<absl::Status()> before) : before_(std::move(before)) {}

  absl::Status Write(const journal::File& file, uint64_t offset, std::string_view bytes) override {
    const absl::Status allowed = before_();
    return allowed.ok() ? Disk::Write(file, offset, bytes) : allowed;
  }
  absl::Status Sync(const journal::File& /*file*/) override { return before_(); }
  absl::Status SyncDirectory(const std::string& /*path*/) override { return before_(); }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    const absl::Status allowed = before_();
    return allowed.ok() ? Disk::Rename(from, to) : allowed;
  }

 private:
  const std::function<absl::Status()> before_;
};

class MigrationOfADirectory : public ::testing::Test {
 protected:
  MigrationOfADirectory() { CopyOldData("busy/1", path_); }

  absl::Status Migrate(const std::function<absl::Status()>& before) const {
    WatchedDisk disk(before);
    const auto accept = [](const auto&) { return absl::OkStatus(); };
    return migration::MigrateDirectory(path_, {.before = accept, .after = accept}, disk);
  }

  // What the node has after a start.
  static Rows Started(const std::string& path) {
    EXPECT_EQ(OpenAsNode(path, 1), absl::OkStatus());
    EXPECT_FALSE(fs::exists(path + "/migration"));
    Rows all = RowsOf(path + "/store");
    all.merge(Fingerprint(path + "/journal"));
    return all;
  }
  Rows Expected() const {
    CopyOldData("busy/1", folder_ / "undisturbed");
    return Started(folder_ / "undisturbed");
  }

  // Either the old version finds its data as it was, or it refuses the directory.
  static void ExpectOldOrRefused(const std::string& path) {
    const auto metadata =
        journal::MetadataFile::Open(journal::Disk::Real(), path, journal::MetadataFile::Access::kReadOlderToo);
    if (!metadata.ok() || metadata->format() != 1) return;
    Rows files = Fingerprint(path);
    std::erase_if(files, [](const auto& file) { return file.first.starts_with("migration"); });
    EXPECT_EQ(files, Fingerprint(OldData("busy/1")));
  }

  void ExpectRefused(const std::string& why, uint32_t id = 1) const {
    const Rows before = Fingerprint(path_);
    EXPECT_THAT(OpenAsNode(path_, id).ToString(), HasSubstr(why));
    EXPECT_EQ(Fingerprint(path_), before);
  }

  void Edit(const std::string& name, const std::function<void(std::string& bytes)>& change) const {
    std::string bytes = ReadFile(path_ + "/" + name);
    change(bytes);
    WriteFile(path_ + "/" + name, bytes);
  }

  // The frames of the only segment.
  std::vector<journal::Frame> Frames() const {
    const journal::SegmentKey key = journal::DecodeSegmentHeader(ReadFile(path_ + "/" + kSegment)).value().key;
    auto segment = journal::SegmentReader::Open(journal::Disk::Real(), path_ + "/" + kSegment, key, 1U << 20U);
    std::vector<journal::Frame> frames;
    for (uint64_t offset = journal::kSegmentHeaderBytes;; offset += frames.back().length) {
      const auto frame = journal::ReadHead(segment.value(), offset).value();
      if (!frame) return frames;
      frames.push_back(*frame);
    }
  }

  RecoveredLog LogAfterStart() const {
    EXPECT_EQ(OpenAsNode(path_, 1), absl::OkStatus());
    journal::JournalOptions options;
    options.directory = path_;
    options.read_only = true;
    RecoveredLog log;
    EXPECT_TRUE(journal::Journal::Open(options, &log).ok());
    return log;
  }

  static constexpr const char* kSegment = "journal/0000000001.seg";
  const TempFolder folder_;
  const std::string path_ = folder_ / "node";
};

TEST_F(MigrationOfADirectory, ContinuesAfterACrashBeforeAnyOperation) {
  const Rows expected = Expected();
  int operations = 0;
  const absl::Status migrated = Migrate([&] {
    SCOPED_TRACE(absl::StrCat("before operation ", ++operations));
    const std::string crashed = folder_ / "crashed";
    fs::remove_all(crashed);
    fs::copy(path_, crashed, fs::copy_options::recursive);
    ExpectOldOrRefused(crashed);
    EXPECT_TRUE(Started(crashed) == expected);
    return absl::OkStatus();
  });
  EXPECT_EQ(migrated, absl::OkStatus());
  EXPECT_GT(operations, 30);
}

TEST_F(MigrationOfADirectory, SaysWhatToDoIfAnyOperationFindsTheDiskFull) {
  const Rows expected = Expected();
  int failing = 1;
  for (;; ++failing) {
    SCOPED_TRACE(absl::StrCat("operation ", failing));
    CopyOldData("busy/1", path_);
    int operations = 0;
    const absl::Status migrated =
        Migrate([&] { return ++operations >= failing ? absl::ResourceExhaustedError("full") : absl::OkStatus(); });
    if (migrated.ok()) break;
    if (fs::exists(path_ + "/migration")) {
      EXPECT_THAT(migrated.ToString(), HasSubstr("start this version again"));
    } else {
      EXPECT_THAT(migrated.ToString(), HasSubstr("MiB of free disk space"));
      EXPECT_EQ(Fingerprint(path_), Fingerprint(OldData("busy/1")));
    }
    EXPECT_TRUE(Started(path_) == expected);
  }
  EXPECT_GT(failing, 30);
}

TEST_F(MigrationOfADirectory, FindsAStoreThatACrashLeftAside) {
  fs::rename(path_ + "/store", path_ + "/store.old");
  CopyOldData("flushed/12", path_ + "/store.copy");
  EXPECT_TRUE(Started(path_) == Expected());
  EXPECT_FALSE(fs::exists(path_ + "/store.old"));
}

TEST_F(MigrationOfADirectory, IncludesACompleteCopyOfAnotherNodesState) {
  CopyOldData("flushed/12", path_ + "/store.copy");
  ASSERT_EQ(Migrate(absl::OkStatus), absl::OkStatus());
  EXPECT_EQ(RowsOf(path_ + "/store.copy")["V"], RowsOf(path_ + "/store")["V"]);
}

TEST_F(MigrationOfADirectory, KeepsALastFrameWithIntactEntriesAndCutsOffATornOne) {
  std::vector<journal::Frame> frames = Frames();
  while (frames.back().slots.back().type != journal::RecordType::kAppend) frames.pop_back();
  const journal::Frame last = frames.back();
  const journal::Slot& slot = last.slots.back();
  const auto zero_from = [&](uint64_t offset) {
    CopyOldData("busy/1", path_);
    Edit(kSegment, [&](std::string& bytes) { bytes.replace(offset, bytes.npos, bytes.size() - offset, '\0'); });
  };
  zero_from(last.offset + slot.body_offset + slot.header.size);
  EXPECT_EQ(LogAfterStart().last_index, slot.header.index);
  zero_from(last.offset + slot.body_offset);
  EXPECT_EQ(LogAfterStart().last_index, last.slots.front().header.index - 1);
}

TEST_F(MigrationOfADirectory, LeavesADamagedEntryToThePeers) {
  const std::vector<journal::Frame> frames = Frames();
  const auto frame = std::find_if(frames.rbegin() + 5, frames.rend(), [](const journal::Frame& one) {
    return one.slots[0].type == journal::RecordType::kAppend;
  });
  Edit(kSegment, [&](std::string& bytes) { ++bytes[frame->offset + frame->slots[0].body_offset]; });
  EXPECT_TRUE(LogAfterStart().entries.at(frame->slots[0].header.index - 1).faulty);
}

TEST_F(MigrationOfADirectory, LeavesADamagedJournalAsItIs) {
  const journal::Frame frame = Frames().at(9);
  Edit(kSegment, [&](std::string& bytes) { bytes.replace(frame.offset, frame.length, frame.length, 'x'); });
  ExpectRefused(absl::StrCat(path_, "/", kSegment, " offset ", frame.offset));
}

TEST_F(MigrationOfADirectory, LeavesAnotherNodesDataAsItIs) { ExpectRefused("belongs to node 1, not to node 2", 2); }

TEST_F(MigrationOfADirectory, LeavesANewerStoreAsItIs) {
  SetStoreFormat(path_ + "/store", 99);
  ExpectRefused("store has format 99");
  fs::rename(path_ + "/store", path_ + "/store.old");
  ExpectRefused("store.old has format 99");
}

TEST_F(MigrationOfADirectory, LeavesANewerJournalAsItIs) {
  Edit(kSegment, [](std::string& bytes) {
    bytes.replace(0, journal::kSegmentHeaderBytes, journal::EncodeSegmentHeader({.format_version = 99}));
  });
  fs::create_directory(path_ + "/migration");
  ExpectRefused("has journal format 99");
}

TEST_F(MigrationOfADirectory, LeavesNewerMetadataAndItsMigrationAsTheyAre) {
  Edit("metadata", [](std::string& bytes) {
    constexpr size_t kCopyBytes = 4096;
    for (const uint32_t copy : {0U, 1U}) {
      char* const start = bytes.data() + copy * kCopyBytes;
      start[25] = 99;  // the first field of the message
      const uint32_t crc = Crc32c({start + 12, kCopyBytes - 12}, copy + 1);
      std::memcpy(start + 8, &crc, sizeof crc);
    }
  });
  fs::create_directories(path_ + "/migration/new");
  ExpectRefused("metadata has format 99");
  fs::rename(path_ + "/metadata", path_ + "/migration/new/metadata");
  fs::create_directory(path_ + "/migration/old");
  fs::copy(OldData("busy/1/metadata"), path_ + "/migration/old");
  ExpectRefused("metadata has format 99");
}

}  // namespace
}  // namespace fila::testing
