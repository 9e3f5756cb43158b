// Sectors that the disk can't read. They count as damaged, never as missing, and the rest of the journal stays usable.
#include <algorithm>
#include <cerrno>

#include "tests/unit/server/journal/journal_fixture.h"

namespace fila::journal {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr uint64_t kPage = 4096;

// A disk with unreadable pages. As with a real kernel, a write repairs a page only if it covers all of it, because
// otherwise the rest would have to be read first. Thread-safe.
class BadSectorDisk : public UnsyncedDisk {
 public:
  // Makes the page at `offset` unreadable, in every file whose path ends with `name`.
  void Spoil(const std::string& name, uint64_t offset) {
    const std::lock_guard lock(mutex_);
    bad_.emplace_back(name, offset / kPage * kPage);
  }
  // Makes the first 16 pages of the file unreadable.
  void SpoilAll(const std::string& name) {
    for (uint64_t page = 0; page < 16; ++page) Spoil(name, page * kPage);
  }

  absl::StatusOr<size_t> Read(const File& file, uint64_t offset, char* into, size_t size) override {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, page] : bad_) {
      if (file.path().ends_with(name) && offset < page + kPage && offset + size > page) return Failure(file);
    }
    return UnsyncedDisk::Read(file, offset, into, size);
  }
  absl::Status Write(const File& file, uint64_t offset, std::string_view bytes) override {
    const std::lock_guard lock(mutex_);
    const auto touches = [&](const auto& bad) {
      return file.path().ends_with(bad.first) && offset < bad.second + kPage && offset + bytes.size() > bad.second;
    };
    const auto covers = [&](const auto& bad) {
      return offset <= bad.second && offset + bytes.size() >= bad.second + kPage;
    };
    std::erase_if(bad_, [&](const auto& bad) { return touches(bad) && covers(bad); });
    if (std::any_of(bad_.begin(), bad_.end(), touches)) return Failure(file);
    return UnsyncedDisk::Write(file, offset, bytes);
  }

 private:
  static absl::Status Failure(const File& file) { return absl::ErrnoToStatus(EIO, file.path()); }

  std::mutex mutex_;
  std::vector<std::pair<std::string, uint64_t>> bad_;
};

class JournalUnreadableTest : public JournalTest {
 protected:
  JournalOptions BadOptions() {
    JournalOptions options = Options();
    options.disk = &disk_;
    return options;
  }

  // Expects that entry 2 is damaged, and that a copy from another node repairs it for good.
  void ExpectRepairable(const Entry& damaged) {
    {
      Opened opened(BadOptions());
      ASSERT_TRUE(opened.status.ok()) << opened.status;
      ASSERT_GE(opened.recovered.entries.size(), 2U);
      EXPECT_TRUE(opened.recovered.entries[1].faulty);
      EXPECT_EQ(opened.recovered.entries[1].header, damaged.header);
      ASSERT_TRUE(opened.Await(opened.Append({RepairEntry{.entry = damaged}})).ok());
    }
    const Opened opened(BadOptions());
    ASSERT_TRUE(opened.status.ok()) << opened.status;
    EXPECT_FALSE(opened.recovered.entries[1].faulty);
    EXPECT_THAT(BodiesOf(*opened.journal, 2, 2), ElementsAre(*damaged.body));
  }

  BadSectorDisk disk_;
};

TEST_F(JournalUnreadableTest, TheBodyOfTheLastEntryComesFromAPeer) {
  const std::vector<Entry> written = WriteEach({"first", std::string(20'000, 'm')});
  disk_.Spoil("1.seg", Frames(1)[1].begin + 10'000);
  ExpectRepairable(written[1]);
}

TEST_F(JournalUnreadableTest, ABodyInTheMiddleComesFromAPeer) {
  const std::vector<Entry> written = WriteEach({"first", std::string(20'000, 'm'), "last"});
  disk_.Spoil("1.seg", Frames(1)[1].begin + 10'000);
  ExpectRepairable(written[1]);
}

TEST_F(JournalUnreadableTest, ATornFrameOnABadPageCountsAsDamaged) {
  WriteEach({std::string(6000, 'f'), std::string(20'000, 'm')});
  const Extent tail = Frames(1)[1];
  Zero(tail.begin + 2 * kPage, tail.begin + 3 * kPage);
  disk_.Spoil("1.seg", tail.begin);  // the first frame ends on the same page
  Opened opened(BadOptions());
  ASSERT_TRUE(opened.status.ok()) << opened.status;
  ASSERT_EQ(opened.recovered.entries.size(), 2U);
  for (const RecoveredEntry& entry : opened.recovered.entries) EXPECT_TRUE(entry.faulty);
  EXPECT_TRUE(opened.Await(opened.AppendEntry(chain_.Next("on it goes"))).ok());
}

TEST_F(JournalUnreadableTest, AnUnreadableIdentityIsDataLoss) {
  WriteEach({"first", "last"});
  disk_.Spoil("1.seg", Frames(1)[1].begin);
  const auto before = directory_.Files();
  const Opened opened(BadOptions());
  EXPECT_EQ(opened.status.code(), absl::StatusCode::kDataLoss) << opened.status;
  EXPECT_THAT(opened.status.message(), HasSubstr("0000000001.seg offset 4096: the disk can't read"));
  EXPECT_EQ(directory_.Files(), before) << "nothing was changed";
}

TEST_F(JournalUnreadableTest, AnUnreadablePageInUnusedSpaceDoesNoHarm) {
  WriteEach({"first"});
  disk_.Spoil("1.seg", 3 * kPage);
  {
    Opened opened(BadOptions());
    ASSERT_TRUE(opened.status.ok()) << opened.status;
    ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next(std::string(20'000, 'm')))).ok());
  }
  const Opened opened(BadOptions());
  EXPECT_THAT(BodiesOf(*opened.journal, 1, 2), ElementsAre("first", std::string(20'000, 'm')));
}

TEST_F(JournalUnreadableTest, OneCopyOfTheMetadataIsEnough) {
  WriteEach({"first"});
  for (const uint64_t copy : {0, 1}) {
    disk_.Spoil(kMetadataName, copy * kPage);
    const Opened opened(BadOptions());
    EXPECT_TRUE(opened.status.ok()) << opened.status;  // the copy was also rewritten, or the next round would fail
  }
}

TEST_F(JournalUnreadableTest, ASectorThatFailsLaterCountsAsDamaged) {
  WriteEach({"first", std::string(20'000, 'm'), "last"});
  const Opened opened(BadOptions());
  disk_.Spoil("1.seg", Frames(1)[1].begin + 10'000);
  EXPECT_THAT(BodiesOf(*opened.journal, 1, 3), ElementsAre("first"));
  EXPECT_EQ(opened.journal->Read(2, 3, UINT64_MAX).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(BodiesOf(*opened.journal, 3, 3), ElementsAre("last"));
}

TEST_F(JournalUnreadableTest, ADiskThatReadsNothingIsNotReportedAsDataLoss) {
  WriteEach({"first"});
  disk_.SpoilAll("1.seg");
  EXPECT_THAT(Opened(BadOptions()).status, ::testing::Property(&absl::Status::message, HasSubstr("0000000001.seg")));
  EXPECT_FALSE(absl::IsDataLoss(Opened(BadOptions()).status));
  disk_.SpoilAll(kMetadataName);
  EXPECT_THAT(Opened(BadOptions()).status, ::testing::Property(&absl::Status::message, HasSubstr(kMetadataName)));
  EXPECT_FALSE(absl::IsDataLoss(Opened(BadOptions()).status));
}

}  // namespace
}  // namespace fila::journal
