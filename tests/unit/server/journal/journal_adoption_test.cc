// An adopted log often shares entries with the old one. If the adopted copies are damaged, the old ones are still used.
#include "tests/unit/server/journal/journal_fixture.h"

namespace fila::journal {
namespace {

using ::testing::ElementsAre;

constexpr Epoch kNew{.round = 5, .node = NodeId{2}};

class JournalAdoptionTest : public JournalTest {
 protected:
  // Syncs three entries one by one. Then a new leader sends the second and third again, and this node adopts its log.
  // All of that is in the last frame. Returns its place.
  Extent Adopt(size_t body_bytes, uint32_t segment) {
    body_bytes_ = body_bytes;
    entries_ = WriteEach({Body('a'), Body('b'), Body('c')});
    Opened opened(UnsyncedOptions());
    const uint64_t last =
        opened.Append({StageEntry{.stage = kNew, .entry = entries_[1]}, StageEntry{.stage = kNew, .entry = entries_[2]},
                       AdoptLog{.epoch = kNew,
                                .base = 1,
                                .base_hash = entries_[0].header.Hash(),
                                .last_index = 3,
                                .last_hash = entries_[2].header.Hash(),
                                .commit = 1}});
    EXPECT_TRUE(opened.Await(last).ok());
    return Frames(segment).back();
  }

  std::string Body(char c) const { return std::string(body_bytes_, c); }

  // Flips a bit in the adopted copy of entry 2 or 3.
  void Corrupt(const Extent& adoption, LogIndex index, uint32_t segment) {
    const uint64_t at = adoption.begin + TableBytes(3) + (index - 2) * body_bytes_ + body_bytes_ / 2;
    Damage([&](std::string& bytes) { bytes[at] ^= 1; }, segment);
  }

  // Expects that all three entries are readable, now and after another start.
  void ExpectAllReadable(Epoch accepted) {
    for (int life = 0; life < 2; ++life) {
      const Opened opened(UnsyncedOptions());
      ASSERT_TRUE(opened.status.ok()) << opened.status;
      EXPECT_EQ(opened.recovered.accepted, accepted);
      ASSERT_EQ(opened.recovered.entries.size(), 3U);
      for (const RecoveredEntry& entry : opened.recovered.entries) EXPECT_FALSE(entry.faulty) << entry.header.index;
      EXPECT_THAT(BodiesOf(*opened.journal, 1, 3), ElementsAre(Body('a'), Body('b'), Body('c')));
    }
  }

  size_t body_bytes_ = 0;
  std::vector<Entry> entries_;
};

TEST_F(JournalAdoptionTest, ATornAdoptionLeavesTheOldLog) {
  const Extent adoption = Adopt(2000, 1);
  // The first and last sector reached the disk, and with them both tables.
  Zero((adoption.begin / kSectorBytes + 2) * kSectorBytes, (adoption.end / kSectorBytes - 1) * kSectorBytes);
  ExpectAllReadable(Epoch{});
}

TEST_F(JournalAdoptionTest, EntriesDamagedInTheAdoptionAreReadFromTheOldLog) {
  const Extent adoption = Adopt(2000, 1);
  for (const LogIndex index : {2, 3}) {
    Corrupt(adoption, index, 1);
    ExpectAllReadable(kNew);
  }
}

TEST_F(JournalAdoptionTest, EntriesInALostSectorAreReadFromTheOldLog) {
  const Extent adoption = Adopt(2000, 1);
  {
    // A later record proves that the adoption was synced.
    Opened opened(UnsyncedOptions());
    ASSERT_TRUE(opened.Await(opened.Append({RepairEntry{.entry = entries_[0]}})).ok());
  }
  const uint64_t lost = (adoption.begin / kSectorBytes + 2) * kSectorBytes;
  Zero(lost, lost + kSectorBytes);
  ExpectAllReadable(kNew);
}

TEST_F(JournalAdoptionTest, TheSegmentWithTheOnlyIntactCopyStays) {
  Corrupt(Adopt(20'000, 2), 3, 2);  // three entries fill a segment
  JournalOptions options = UnsyncedOptions();
  options.retain_bytes = 0;
  {
    Opened opened(options);
    const auto release = [&](LogIndex from) {
      opened.journal->Release(from, from);
      // The release is done once two later records are synced, because the thread handles it after the records of its
      // round.
      for (int i = 0; i < 2; ++i) {
        ASSERT_TRUE(opened.Await(opened.Append({WriteMetadata{opened.recovered.metadata}})).ok());
      }
    };
    release(3);
    EXPECT_TRUE(std::filesystem::exists(Segment(1)));
    EXPECT_THAT(BodiesOf(*opened.journal, 2, 3), ElementsAre(Body('b'), Body('c')));
    ASSERT_TRUE(opened.Await(opened.AppendEntry(chain_.Next(Body('d')))).ok());
    release(4);
    EXPECT_FALSE(std::filesystem::exists(Segment(1)));
    EXPECT_EQ(opened.journal->first_index(), 4U);
    EXPECT_THAT(BodiesOf(*opened.journal, 4, 4), ElementsAre(Body('d')));
  }
  // Only the damaged copy of entry 3 is left, but the task state includes the entry.
  options.identities_from = 4;
  options.state_index = 3;
  const Opened opened(options);
  ASSERT_TRUE(opened.status.ok()) << opened.status;
  EXPECT_EQ(opened.recovered.last_index, 4U);
  ASSERT_EQ(opened.recovered.faulty_below.size(), 1U);
  EXPECT_EQ(opened.recovered.faulty_below[0], entries_[2].header);
}

}  // namespace
}  // namespace fila::journal
