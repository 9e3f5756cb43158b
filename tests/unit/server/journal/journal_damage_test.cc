// Torn or damaged: a frame that a crash left incomplete is cut off, but damage to synced data is never mistaken for
// that.
#include <cstring>

#include "absl/strings/str_cat.h"
#include "server/common/consensus/crc32c.h"
#include "tests/unit/server/journal/journal_fixture.h"

namespace fila::journal {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class JournalDamageTest : public JournalTest {
 protected:
  // Restores the first segment from these bytes, and removes the others.
  void Restore(const std::string& bytes) {
    for (uint32_t id = 2; std::filesystem::remove(Segment(id)); ++id) continue;
    WriteFileBytes(Segment(1), bytes);
  }

  // Opens the journal and expects the first `last` entries of `written`, intact. Then expects that appending works, and
  // that the new entry is still there after another start.
  void ExpectLog(const std::vector<Entry>& written, LogIndex last) {
    {
      Opened opened(UnsyncedOptions());
      ASSERT_TRUE(opened.status.ok()) << opened.status;
      ASSERT_EQ(opened.recovered.last_index, last);
      for (LogIndex i = 1; i <= last; ++i) {
        ASSERT_EQ(opened.recovered.entries[i - 1].header, written[i - 1].header);
        ASSERT_FALSE(opened.recovered.entries[i - 1].faulty);
      }
      EntryHeader next{.index = last + 1, .epoch = {}, .previous_hash = written[last - 1].header.Hash()};
      ASSERT_TRUE(opened.Await(opened.AppendEntry(MakeEntry(next, "after the crash"))).ok());
    }
    const Opened again(UnsyncedOptions());
    ASSERT_TRUE(again.status.ok()) << again.status;
    ASSERT_EQ(again.recovered.last_index, last + 1);
    ASSERT_THAT(BodiesOf(*again.journal, last + 1, last + 1), ElementsAre("after the crash"));
  }

  // Expects that the last entry of `written` is known but damaged.
  void ExpectLastFaulty(const std::vector<Entry>& written) {
    const Opened opened(UnsyncedOptions());
    ASSERT_TRUE(opened.status.ok()) << opened.status;
    ASSERT_EQ(opened.recovered.entries.size(), written.size());
    EXPECT_TRUE(opened.recovered.entries.back().faulty);
    EXPECT_EQ(opened.recovered.entries.back().header, written.back().header);
  }

  void ExpectRefusal(const std::string& why) {
    const auto before = directory_.Files();
    const Opened opened(UnsyncedOptions());
    ASSERT_EQ(opened.status.code(), absl::StatusCode::kDataLoss) << opened.status;
    EXPECT_THAT(opened.status.message(), HasSubstr(why));
    EXPECT_EQ(directory_.Files(), before) << "nothing was changed";
  }
};

TEST_F(JournalDamageTest, ATornTailOfAnyLengthIsCutOff) {
  const std::vector<Entry> written = WriteEach({"first", std::string(700, 'a'), std::string(900, 'b')});
  const Extent tail = Frames(1).back();
  const std::string whole = ReadFileBytes(Segment(1));
  // Stop before the last block, where only padding can be missing.
  for (uint64_t length = 0; length <= tail.size() - kAlignment; ++length) {
    SCOPED_TRACE(length);
    Restore(whole);
    Zero(tail.begin + length, tail.end);
    ExpectLog(written, 2);
    if (HasFatalFailure()) return;
  }
}

TEST_F(JournalDamageTest, ATailWithAnyMissingSectorsIsCutOff) {
  std::vector<Entry> written = WriteEach({"first"});
  {
    Opened opened(UnsyncedOptions());
    std::vector<Record> group;
    for (int i = 0; i < 10; ++i) {
      written.push_back(chain_.Next(std::string(180, static_cast<char>('a' + i))));
      group.push_back(AppendEntry{.entry = written.back()});
    }
    ASSERT_TRUE(opened.Await(opened.Append(std::move(group))).ok());
  }
  const Extent tail = Frames(1).back();
  const std::string whole = ReadFileBytes(Segment(1));
  const uint64_t first_sector = tail.begin / kSectorBytes;
  const uint64_t sectors = (tail.end - 1) / kSectorBytes - first_sector + 1;
  ASSERT_GE(sectors, 6U);
  for (uint64_t missing = 1; missing < (uint64_t{1} << sectors); missing += 5) {
    SCOPED_TRACE(missing);
    Restore(whole);
    for (uint64_t i = 0; i < sectors; ++i) {
      if ((missing >> i & 1) == 0) continue;
      Zero(std::max(tail.begin, (first_sector + i) * kSectorBytes),
           std::min(tail.end, (first_sector + i + 1) * kSectorBytes));
    }
    ExpectLog(written, 1);
    if (HasFatalFailure()) return;
  }
}

TEST_F(JournalDamageTest, ATornFrameAtTheEndOfItsSegmentIsCutOff) {
  // The last frame ends exactly at the end of the segment, and a spare segment is ready.
  std::vector<Entry> written = WriteEach({"first"});
  const uint64_t left = Options().segment_bytes - Frames(1).back().end;
  const uint64_t tables = FrameBytes(1, 0);
  {
    Opened opened(UnsyncedOptions());
    ASSERT_TRUE(WaitForFile(Segment(2)));
    written.push_back(chain_.Next(std::string(left - tables, 'f')));
    ASSERT_TRUE(opened.Await(opened.AppendEntry(written.back())).ok());
  }
  const Extent tail = Frames(1).back();
  ASSERT_EQ(tail.end, Options().segment_bytes);
  const std::string whole = ReadFileBytes(Segment(1));
  for (const Extent lost : {Extent{tail.begin, tail.begin + kSectorBytes}, Extent{tail.end - kSectorBytes, tail.end},
                            Extent{tail.begin + 4 * kSectorBytes, tail.end - 4 * kSectorBytes}}) {
    SCOPED_TRACE(lost.begin);
    WriteFileBytes(Segment(1), whole);
    Zero(lost.begin, lost.end);
    ExpectLog(written, 1);
  }
}

TEST_F(JournalDamageTest, ATornFrameAtTheStartOfASegmentIsCutOff) {
  std::vector<Entry> written = WriteEach(std::vector<std::string>(3, std::string(15000, 'f')));
  written.push_back(WriteEach({std::string(20000, 'g')}).back());
  ASSERT_EQ(Frames(1).size(), 3U);
  const Extent first = Frames(2).front();
  const std::string whole = ReadFileBytes(Segment(2));
  for (const Extent lost : {Extent{first.begin, first.begin + kSectorBytes}, Extent{first.end - 1000, first.end},
                            Extent{first.begin + 8 * kSectorBytes, first.end - 8 * kSectorBytes}}) {
    SCOPED_TRACE(lost.begin);
    WriteFileBytes(Segment(2), whole);
    Zero(lost.begin, lost.end, 2);
    ExpectLog(written, 3);
  }
  // Without both tables, the log continues in the previous segment.
  WriteFileBytes(Segment(2), whole);
  Zero(first.begin, first.begin + kSectorBytes, 2);
  Zero(first.end - kSectorBytes, first.end, 2);
  ExpectLog(written, 3);
  EXPECT_EQ(Frames(1).size(), 4U);
}

TEST_F(JournalDamageTest, ATornFrameAndATornCopyOfTheMetadataAreBothRepaired) {
  const std::vector<Entry> written = WriteEach({"first", std::string(3000, 'm')});
  const Extent tail = Frames(1).back();
  Zero(tail.end - kSectorBytes, tail.end);
  const std::string path = directory_.path() + "/" + kMetadataName;
  const std::string whole = ReadFileBytes(path);
  const std::string half_new = std::string(100, 'n') + whole.substr(100);
  WriteFileBytes(path, half_new);
  ExpectLog(written, 1);
  const std::string mended = ReadFileBytes(path);
  EXPECT_NE(mended, half_new);
  // Each copy alone is enough now.
  WriteFileBytes(path, mended.substr(0, mended.size() / 2) + std::string(mended.size() / 2, 'n'));
  EXPECT_TRUE(Opened(UnsyncedOptions()).status.ok());
}

TEST_F(JournalDamageTest, ZerosInABodyAreNotMistakenForATornFrame) {
  // Three sectors contain only zeros, and a bit flips elsewhere in the frame.
  const std::string body = std::string(600, 'z') + std::string(4 * kSectorBytes, '\0') + std::string(600, 'z');
  const std::vector<Entry> written = WriteEach({"first", body});
  const Extent tail = Frames(1).back();
  const std::string whole = ReadFileBytes(Segment(1));
  Damage([&](std::string& bytes) { bytes[tail.begin + TableBytes(1) + 20] ^= 1; });
  ExpectLastFaulty(written);
  // A torn frame is still recognized.
  for (uint64_t sector = tail.begin / kSectorBytes + 1; sector * kSectorBytes < tail.end; ++sector) {
    if (IsAllZero(std::string_view(whole).substr(sector * kSectorBytes, kSectorBytes))) continue;
    SCOPED_TRACE(sector);
    Restore(whole);
    Zero(sector * kSectorBytes, std::min(tail.end, (sector + 1) * kSectorBytes));
    ExpectLog(written, 1);
  }
}

TEST_F(JournalDamageTest, AFrameWithDataAfterItIsNotTorn) {
  // The disk loses a sector of a synced frame. The next frame is torn, and both its tables are missing.
  std::vector<Entry> written = WriteEach({"first", std::string(3000, 'm'), std::string(3000, 'n')});
  const std::vector<Extent> frames = Frames(1);
  const uint64_t lost = (frames[1].begin / kSectorBytes + 2) * kSectorBytes;
  Zero(lost, lost + kSectorBytes);
  Zero(frames[2].begin, frames[2].begin + kSectorBytes);
  Zero(frames[2].end - kSectorBytes, frames[2].end);
  written.pop_back();
  ExpectLastFaulty(written);
}

TEST_F(JournalDamageTest, AFlippedBitInTheMiddleNeverLosesAnIdentity) {
  const std::vector<Entry> written = WriteEach({"first", std::string(300, 'm'), "last"});
  const Extent middle = Frames(1)[1];
  const uint64_t body = TableBytes(1);
  for (uint64_t at = 0; at < middle.size(); ++at) {
    SCOPED_TRACE(at);
    const auto flip = [&](std::string& bytes) { bytes[middle.begin + at] ^= 0x10; };
    Damage(flip);
    {
      const Opened opened(UnsyncedOptions());
      ASSERT_TRUE(opened.status.ok()) << opened.status;
      ASSERT_EQ(opened.recovered.last_index, 3U);
      ASSERT_EQ(opened.recovered.entries[1].header, written[1].header);
      ASSERT_EQ(opened.recovered.entries[1].faulty, at >= body && at < body + 300);
      const size_t readable = opened.recovered.entries[1].faulty ? 1 : 3;
      ASSERT_EQ(BodiesOf(*opened.journal, 1, 3).size(), readable);
      ASSERT_THAT(BodiesOf(*opened.journal, 3, 3), ElementsAre("last"));
    }
    Damage(flip);
  }
}

TEST_F(JournalDamageTest, AFlippedBitInTheLastRecordIsNotMistakenForATornFrame) {
  const std::vector<Entry> written = WriteEach({"first", std::string(300, 'm')});
  const Extent tail = Frames(1)[1];
  Damage([&](std::string& bytes) { bytes[tail.begin + TableBytes(1) + 20] ^= 1; });
  ExpectLastFaulty(written);
}

TEST_F(JournalDamageTest, ARepairedEntryStaysReadableAfterARestart) {
  const std::vector<Entry> written = WriteEach({"first", std::string(300, 'm'), "last"});
  Damage([&](std::string& bytes) { bytes[Frames(1)[1].begin + TableBytes(1)] ^= 1; });
  {
    Opened opened(UnsyncedOptions());
    ASSERT_TRUE(opened.recovered.entries[1].faulty);
    ASSERT_TRUE(opened.Await(opened.Append({RepairEntry{.entry = written[1]}})).ok());
    EXPECT_THAT(BodiesOf(*opened.journal, 1, 3), ElementsAre("first", *written[1].body, "last"));
  }
  const Opened opened(UnsyncedOptions());
  EXPECT_FALSE(opened.recovered.entries[1].faulty);
  EXPECT_THAT(BodiesOf(*opened.journal, 1, 3), ElementsAre("first", *written[1].body, "last"));
}

TEST_F(JournalDamageTest, BothTablesDestroyedBeforeAValidRecordIsDamage) {
  WriteEach({"first", std::string(300, 'm'), "last"});
  const Extent middle = Frames(1)[1];
  const uint64_t tail_table = middle.begin + TailTableOffset(1, 300);
  Damage([&](std::string& bytes) {
    bytes[middle.begin + 40] ^= 1;
    bytes[tail_table + 40] ^= 1;
  });
  ExpectRefusal("0000000001.seg offset " + std::to_string(middle.begin) + ":");
}

TEST_F(JournalDamageTest, ALostRecordBeforeAValidOneIsDamage) {
  WriteEach({"first", "middle", "last"});
  const Extent middle = Frames(1)[1];
  Zero(middle.begin, middle.end);
  ExpectRefusal("0000000001.seg offset " + std::to_string(middle.begin) + ":");
}

TEST_F(JournalDamageTest, ALostRecordAtTheEndOfAFullSegmentIsDamage) {
  WriteEach(std::vector<std::string>(100, std::string(1000, 's')));
  ASSERT_FALSE(Frames(2).empty());
  const Extent last = Frames(1).back();
  Zero(last.begin, last.end);
  ExpectRefusal("0000000001.seg offset " + std::to_string(last.begin) + ":");
}

TEST_F(JournalDamageTest, AMissingSegmentIsDamage) {
  WriteEach(std::vector<std::string>(200, std::string(1000, 's')));
  std::filesystem::remove(Segment(2));
  ExpectRefusal("0000000002.seg");
}

// The missing part may have had confirmed entries. Treating the journal as merely shorter would lose them.
TEST_F(JournalDamageTest, ASegmentThatWasCutShortIsDamage) {
  WriteEach({"first"});
  const uint64_t bytes = std::filesystem::file_size(Segment(1));
  std::filesystem::resize_file(Segment(1), bytes - 1);
  ExpectRefusal(absl::StrCat("0000000001.seg offset ", bytes - 1, ": the file was cut short"));
}

TEST_F(JournalDamageTest, OneCopyOfASegmentsHeaderIsEnough) {
  WriteEach({"first"});
  Damage([](std::string& bytes) { bytes[9] ^= 1; });
  EXPECT_TRUE(Opened(Options()).status.ok());
  Damage([](std::string& bytes) { bytes[kSegmentHeaderBytes / 2 + 9] ^= 1; });
  ExpectRefusal("0000000001.seg offset 0:");
}

TEST_F(JournalDamageTest, AnotherFormatIsRefused) {
  WriteEach({"first"});
  for (const uint32_t version : {kFormatVersion - 1, kFormatVersion + 1}) {
    Damage([&](std::string& bytes) {
      const SegmentHeader header{.format_version = version, .key = {.id = 1, .incarnation = kIncarnation}};
      bytes.replace(0, kSegmentHeaderBytes, EncodeSegmentHeader(header));
    });
    const auto before = directory_.Files();
    const Opened opened(UnsyncedOptions());
    EXPECT_EQ(opened.status.code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_THAT(opened.status.message(),
                HasSubstr(absl::StrCat("journal format ", version, "; this build reads only format 2")));
    EXPECT_EQ(directory_.Files(), before);
  }
}

TEST_F(JournalDamageTest, SegmentsOfAnotherNodeAreRefused) {
  WriteEach({"first"});
  Metadata metadata;
  metadata.id = NodeId{1};
  metadata.incarnation = Incarnation{99};
  ASSERT_TRUE(
      MetadataFile::Open(Disk::Real(), directory_.path(), MetadataFile::Access::kReadWrite)->Store(metadata).ok());
  EXPECT_THAT(Opened(Options()).status.message(), HasSubstr("another node's journal"));
}

TEST_F(JournalDamageTest, BytesFromAnotherPlaceNeverLookValid) {
  WriteEach({"first", "again"});
  const std::vector<Extent> frames = Frames(1);
  const std::string bytes = ReadFileBytes(Segment(1));
  const std::string frame = bytes.substr(frames[1].begin, frames[1].size());
  // The same bytes after their real place, as after a misdirected write or in a recycled file.
  Damage([&](std::string& all) { all.replace(frames[1].end, frame.size(), frame); });
  {
    const Opened opened(UnsyncedOptions());
    ASSERT_TRUE(opened.status.ok()) << opened.status;
    EXPECT_EQ(opened.recovered.last_index, 2U);
    ASSERT_TRUE(WaitForFile(Segment(2))) << "the next segment is prepared in advance";
  }
  EXPECT_EQ(ReadFileBytes(Segment(1)).substr(frames[1].end, frame.size()), std::string(frame.size(), '\0'))
      << "a torn tail is zeroed before the segment is used";
  // The same bytes in another segment, at the same offset.
  Damage(
      [&](std::string& all) {
        all.replace(kSegmentHeaderBytes, frames[0].size(), bytes, frames[0].begin, frames[0].size());
      },
      2);
  const Opened opened(UnsyncedOptions());
  ASSERT_TRUE(opened.status.ok()) << opened.status;
  EXPECT_EQ(opened.recovered.last_index, 2U);
}

TEST_F(JournalDamageTest, AnAdoptSurvivesTheLossOfOneTable) {
  {
    Opened opened(UnsyncedOptions());
    opened.AppendEntry(chain_.Next("1"));
    ASSERT_TRUE(opened.Await(1).ok());
    const AdoptLog adopt{.epoch = {.round = 2, .node = NodeId{1}},
                         .base = 1,
                         .base_hash = chain_.hash(),
                         .last_index = 1,
                         .last_hash = chain_.hash(),
                         .commit = 1};
    ASSERT_TRUE(opened.Await(opened.Append({adopt})).ok());
    ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next("2"))).ok());
  }
  const Extent adopt = Frames(1)[1];
  Damage([&](std::string& bytes) { bytes[adopt.begin + 50] ^= 1; });
  {
    const Opened opened(UnsyncedOptions());
    ASSERT_TRUE(opened.status.ok()) << opened.status;
    EXPECT_EQ(opened.recovered.accepted.round, 2U);
  }
  Damage([&](std::string& bytes) { bytes[adopt.begin + TailTableOffset(1, 0) + 50] ^= 1; });
  ExpectRefusal("0000000001.seg offset " + std::to_string(adopt.begin) + ":");
}

// Recovery reads a frame at once, so it would try to allocate that much.
TEST(JournalFormat, NoFrameIsLargerThanASegment) {
  const SegmentKey key{.id = 1, .incarnation = Incarnation{7}};
  const Frame frame{.sequence = 1, .length = FrameBytes(1, 0), .slots = {Slot()}};
  std::string bytes(frame.length, '\0');
  EncodeTables(key, frame, bytes.data());
  const auto decode_with_body_size = [&](uint32_t size) {
    std::memcpy(&bytes[kTableHeadBytes + 8], &size, sizeof size);
    const uint64_t place[] = {7, 1, 0};
    const uint32_t crc =
        Crc32c({&bytes[8], TableBytes(1) - 8}, Crc32c({reinterpret_cast<const char*>(place), sizeof place}));
    std::memcpy(&bytes[4], &crc, sizeof crc);
    return DecodeTable(key, bytes, 0, TablePlace::kHead);
  };
  EXPECT_TRUE(decode_with_body_size(64 << 20).has_value());
  EXPECT_FALSE(decode_with_body_size(UINT32_MAX).has_value());
}

TEST_F(JournalDamageTest, ReadingStopsAtNewDamage) {
  WriteEach({"first", std::string(300, 'm'), "last"});
  const Opened opened(UnsyncedOptions());
  Damage([&](std::string& bytes) { bytes[Frames(1)[1].begin + TableBytes(1)] ^= 1; });
  EXPECT_THAT(BodiesOf(*opened.journal, 1, 3), ElementsAre("first"));
  EXPECT_EQ(opened.journal->Read(2, 3, UINT64_MAX).status().code(), absl::StatusCode::kDataLoss);
}

}  // namespace
}  // namespace fila::journal
