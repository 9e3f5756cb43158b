#include "common/cluster/lineage.h"

#include <gtest/gtest.h>

namespace fila {
namespace {

// A new leader adds and commits so many entries.
Lineage AfterReign(Lineage log, uint64_t round, LogIndex entries, uint32_t mark = 7) {
  log.accepted = {.round = round, .node = NodeId{3}};
  for (; entries > 0; --entries) log.Extend(log.accepted, log.last_index + 1, mark);
  log.commit = log.last_index;
  return log;
}

Kinship BothWays(const Lineage& a, const Lineage& b) {
  EXPECT_EQ(Compare(a, b), Compare(b, a));
  return Compare(a, b);
}

TEST(Lineage, EveryBeginningOfALogHasItsHistory) {
  const Lineage whole = AfterReign(AfterReign({}, 1, 10), 2, 5);
  for (LogIndex index = 0; index <= whole.last_index; ++index) {
    Lineage part = whole;
    part.CutAfter(index);
    EXPECT_EQ(BothWays(part, whole), Kinship::kOneHistory) << index;
  }
}

TEST(Lineage, CopiesThatElectTheSameEpochHaveParted) {
  const Lineage copied = AfterReign({}, 1, 10);
  EXPECT_EQ(BothWays(AfterReign(copied, 2, 5, 100), AfterReign(copied, 2, 5, 200)), Kinship::kTwoHistories);
}

TEST(Lineage, ANewLeaderCanDropOnlyWhatWasNotCommitted) {
  for (const LogIndex entries : {1U, 20U}) {
    const Lineage newer = AfterReign(AfterReign({}, 1, 10), 2, entries);
    Lineage older = AfterReign({}, 1, 12);
    EXPECT_EQ(BothWays(older, newer), Kinship::kTwoHistories);
    older.commit = 10;
    EXPECT_EQ(BothWays(older, newer), Kinship::kOneHistory);
  }
}

TEST(Lineage, CoversAnotherOnlyWithItsEntriesInDoubt) {
  const Lineage newer = AfterReign(AfterReign({}, 1, 10), 2, 20);
  Lineage older = AfterReign({}, 1, 11);
  older.commit = 10;
  EXPECT_FALSE(Covers(newer, older));
  EXPECT_FALSE(Covers(older, newer));
  older.CutAfter(10);
  EXPECT_TRUE(Covers(newer, older));
  EXPECT_FALSE(Covers(older, newer));
  EXPECT_TRUE(Covers(older, {}));
}

TEST(Lineage, NeedNotCoverTheBarriersOfLeadersThatGotNoFurther) {
  const Lineage full = AfterReign({}, 1, 12);
  Lineage failed = AfterReign(AfterReign(AfterReign({}, 1, 10), 2, 1), 3, 1);
  EXPECT_FALSE(Covers(full, failed)) << "they are committed";
  failed.commit = 10;
  EXPECT_TRUE(Covers(full, failed));
  failed.reigns.back().mark = 0;
  EXPECT_FALSE(Covers(full, failed)) << "the last entry may be a batch";
}

TEST(Lineage, AReignThatIsKnownOnlyInPartFitsTheWholeOne) {
  const Lineage whole = AfterReign({}, 1, 10);
  Lineage upgraded{.accepted = whole.accepted, .commit = 20};
  upgraded.Extend(whole.accepted, 20, 0);
  EXPECT_EQ(BothWays(whole, upgraded), Kinship::kOneHistory);
}

TEST(Lineage, ALearnedMarkTellsHistoriesWithOneEpochApart) {
  const Lineage leader = AfterReign({}, 1, 10, 100);
  const Lineage staging = AfterReign({}, 1, 20, 200);
  Lineage copied = AfterReign({}, 1, 10, 0);
  EXPECT_FALSE(copied.LearnMarks(AfterReign({}, 2, 10)));
  EXPECT_TRUE(copied.LearnMarks(leader));
  EXPECT_FALSE(copied.LearnMarks(staging));
  EXPECT_EQ(BothWays(copied, leader), Kinship::kOneHistory);
  EXPECT_EQ(BothWays(copied, staging), Kinship::kTwoHistories);
}

TEST(Lineage, SaysNothingAboutALogFromTooManyLeadersAgo) {
  const Lineage first = AfterReign({}, 1, 10);
  Lineage later = first;
  for (uint64_t round = 2; round <= kReignsKept; ++round) later = AfterReign(later, round, 1);
  EXPECT_EQ(BothWays(first, later), Kinship::kOneHistory);
  EXPECT_EQ(BothWays(first, AfterReign(later, 100, 1)), Kinship::kUnknown);
}

TEST(Lineage, KeepsItsStoredFormatAndIsReadOnlyWhenWhole) {
  Lineage log = AfterReign(AfterReign({}, 1, 10), 2, 5);
  log.last_write_us = 300;
  const std::string bytes = "\x02\x03\x0f\x0f\xac\x02\x02\x01\x03\x01\x09\x07\x02\x03\x01\x04\x07";
  EXPECT_EQ(EncodeLineage(log), bytes);
  EXPECT_EQ(DecodeLineage(bytes + "more"), log);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_EQ(DecodeLineage(bytes.substr(0, size)), std::nullopt);
}

}  // namespace
}  // namespace fila
