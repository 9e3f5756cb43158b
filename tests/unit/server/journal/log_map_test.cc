#include "server/journal/log_map.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace fila::journal {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t kFormation = 77;
constexpr Epoch kOne{.round = 1, .node = NodeId{3}};
constexpr Epoch kTwo{.round = 2, .node = NodeId{2}};
constexpr Epoch kThree{.round = 3, .node = NodeId{3}};

// A chain of entries. Two histories with the same epochs have the same entries.
class History {
 public:
  explicit History(Epoch epoch) { Reign(epoch); }
  History& Reign(Epoch epoch) {
    epoch_ = epoch;
    return *this;
  }
  History& Grow(LogIndex to) {
    while (headers_.size() < to) {
      EntryHeader header;
      header.index = headers_.size() + 1;
      header.epoch = epoch_;
      header.previous_hash = Hash(header.index - 1);
      header.size = 10;
      headers_.push_back(header);
    }
    return *this;
  }
  History& Cut(LogIndex to) {
    headers_.resize(to);
    return *this;
  }
  const EntryHeader& operator[](LogIndex index) const { return headers_.at(index - 1); }
  uint64_t Hash(LogIndex index) const { return index == 0 ? kFormation : headers_.at(index - 1).Hash(); }
  AdoptLog Adopted(Epoch epoch, LogIndex base, LogIndex last, LogIndex commit = 0) const {
    return {.epoch = epoch,
            .base = base,
            .base_hash = Hash(base),
            .last_index = last,
            .last_hash = Hash(last),
            .commit = commit};
  }

 private:
  Epoch epoch_;
  std::vector<EntryHeader> headers_;
};

// Passes records to a LogMap. The location of a record is its number, from 1.
class Feeder {
 public:
  explicit Feeder(LogMapOptions options = {.located_every = 1}) : map(options) {}

  absl::Status Append(const EntryHeader& header, LogIndex commit = 0, Bytes bytes = Bytes::kIntact) {
    return map.Append(header, commit, ++location, bytes);
  }
  absl::Status Stage(Epoch epoch, const EntryHeader& header, Bytes bytes = Bytes::kIntact) {
    return map.Stage(epoch, header, ++location, bytes);
  }
  void AppendAll(const History& history, LogIndex from, LogIndex to) {
    for (LogIndex i = from; i <= to; ++i) ASSERT_TRUE(Append(history[i]).ok());
  }
  void StageAll(Epoch epoch, const History& history, LogIndex from, LogIndex to) {
    for (LogIndex i = from; i <= to; ++i) ASSERT_TRUE(Stage(epoch, history[i]).ok());
  }
  RecoveredLog Recovered() const {
    RecoveredLog log;
    map.Describe(&log);
    return log;
  }

  LogMap map;
  Location location = 0;
};

// The number of the record that contains entry `index`; 0 if there is none.
uint64_t RecordOf(const LogMap& map, LogIndex index) {
  const auto place = map.Find(index);
  return place ? place->location + place->skip : 0;
}

TEST(LogMap, AppendedEntriesAreTheLog) {
  const History history = History(kOne).Grow(3);
  Feeder feeder;
  feeder.AppendAll(history, 1, 3);
  const RecoveredLog log = feeder.Recovered();
  ASSERT_EQ(log.entries.size(), 3U);
  EXPECT_EQ(log.entries[2].header, history[3]);
  EXPECT_EQ(log.last_index, 3U);
  EXPECT_EQ(log.accepted, Epoch{});
  EXPECT_EQ(RecordOf(feeder.map, 2), 2U);
  EXPECT_FALSE(feeder.map.Find(0).has_value());
  EXPECT_FALSE(feeder.map.Find(4).has_value());
}

TEST(LogMap, AGapIsDamage) {
  const History history = History(kOne).Grow(3);
  Feeder feeder;
  ASSERT_TRUE(feeder.Append(history[1]).ok());
  const absl::Status gap = feeder.Append(history[3]);
  EXPECT_EQ(gap.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(gap.message(), HasSubstr("entry 3 where entry 2 should be"));
  EXPECT_TRUE(feeder.Append(history[2]).ok()) << "a refused record changes nothing";
}

TEST(LogMap, AnEntryThatDoesNotFollowTheLastOneIsDamage) {
  const History ours = History(kOne).Grow(1);
  const History theirs = History(kTwo).Grow(2);
  Feeder feeder;
  ASSERT_TRUE(feeder.Append(ours[1]).ok());
  EXPECT_THAT(feeder.Append(theirs[2]).message(), HasSubstr("does not follow"));
}

TEST(LogMap, TheCommitHintIsTheHighestKnownButNotBeyondTheLog) {
  const History history = History(kOne).Grow(3);
  Feeder feeder;
  ASSERT_TRUE(feeder.Append(history[1]).ok());
  ASSERT_TRUE(feeder.Append(history[2], 1).ok());
  EXPECT_EQ(feeder.map.commit(), 1U);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2, 2, 9)).ok());
  EXPECT_EQ(feeder.map.commit(), 2U);
}

TEST(LogMap, AdoptCutsTheLogAndAddsTheStagedEntries) {
  const History old = History(kOne).Grow(5);
  const History adopted = History(kOne).Grow(3).Reign(kTwo).Grow(6);
  Feeder feeder;
  feeder.AppendAll(old, 1, 5);
  feeder.StageAll(kThree, adopted, 4, 6);
  EXPECT_EQ(feeder.map.last_index(), 5U) << "staged entries are not in the log yet";
  ASSERT_TRUE(feeder.map.Adopt(adopted.Adopted(kThree, 3, 6)).ok());
  const RecoveredLog log = feeder.Recovered();
  EXPECT_EQ(log.accepted, kThree);
  ASSERT_EQ(log.entries.size(), 6U);
  for (LogIndex i = 1; i <= 6; ++i) EXPECT_EQ(log.entries[i - 1].header, adopted[i]);
  EXPECT_EQ(RecordOf(feeder.map, 3), 3U);
  EXPECT_EQ(RecordOf(feeder.map, 4), 6U);
  EXPECT_TRUE(feeder.Append(History(adopted).Reign(kThree).Grow(7)[7]).ok());
}

TEST(LogMap, AdoptCanOnlyCutTheLog) {
  const History history = History(kOne).Grow(5);
  Feeder feeder;
  feeder.AppendAll(history, 1, 5);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2, 2)).ok());
  EXPECT_EQ(feeder.map.last_index(), 2U);
  EXPECT_EQ(feeder.map.last_hash(), history.Hash(2));
  EXPECT_FALSE(feeder.map.Find(3).has_value());
  EXPECT_TRUE(feeder.Append(History(history).Cut(2).Reign(kTwo).Grow(3)[3]).ok());
}

TEST(LogMap, AdoptOfAnEmptyLogRemembersTheFormation) {
  const History history = History(kOne).Grow(1);
  Feeder feeder;
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kOne, 0, 0)).ok());
  EXPECT_EQ(feeder.map.last_hash(), kFormation);
  EntryHeader foreign = history[1];
  foreign.previous_hash = 5;
  EXPECT_FALSE(feeder.Append(foreign).ok());
  EXPECT_TRUE(feeder.Append(history[1]).ok());
}

TEST(LogMap, AdoptOfEntriesThatWereNeverStagedIsDamage) {
  const History history = History(kOne).Grow(6);
  Feeder feeder;
  feeder.AppendAll(history, 1, 2);
  feeder.StageAll(kTwo, history, 3, 4);
  EXPECT_THAT(feeder.map.Adopt(history.Adopted(kTwo, 2, 5)).message(), HasSubstr("entry 5 was never staged"));
  EXPECT_THAT(feeder.map.Adopt(history.Adopted(kThree, 2, 4)).message(), HasSubstr("entry 3 was never staged"));
  EXPECT_THAT(feeder.map.Adopt(history.Adopted(kTwo, 4, 4)).message(), HasSubstr("but there are 2"));
  EXPECT_EQ(feeder.map.last_index(), 2U);
  EXPECT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2, 4)).ok()) << "a refused record changes nothing";
}

TEST(LogMap, AdoptOverAnotherBaseIsDamage) {
  const History ours = History(kOne).Grow(3);
  const History theirs = History(kTwo).Grow(4);
  Feeder feeder;
  feeder.AppendAll(ours, 1, 3);
  feeder.StageAll(kThree, theirs, 3, 4);
  EXPECT_THAT(feeder.map.Adopt(theirs.Adopted(kThree, 2, 4)).message(), HasSubstr("begins with another entry 2"));
}

TEST(LogMap, StagedEntriesOfOlderEpochsAreDroppedByAnAdopt) {
  const History history = History(kOne).Grow(4);
  Feeder feeder;
  feeder.AppendAll(history, 1, 2);
  feeder.StageAll(kOne, history, 3, 4);
  feeder.StageAll(kTwo, history, 3, 3);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2, 3)).ok());
  EXPECT_FALSE(feeder.map.Adopt(history.Adopted(kOne, 2, 4)).ok());
}

TEST(LogMap, EntriesCanBeStagedAgainFromALowerBase) {
  const History history = History(kOne).Grow(9);
  Feeder feeder;
  feeder.AppendAll(history, 1, 3);
  feeder.StageAll(kTwo, history, 6, 8);  // then the process was killed
  feeder.StageAll(kTwo, history, 3, 9);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2, 9)).ok());
  const RecoveredLog log = feeder.Recovered();
  ASSERT_EQ(log.entries.size(), 9U);
  for (LogIndex i = 1; i <= 9; ++i) {
    EXPECT_EQ(log.entries[i - 1].header, history[i]);
    EXPECT_NE(RecordOf(feeder.map, i), 0U);
  }
}

TEST(LogMap, AdoptCanUseSomeOfTheStagedEntries) {
  const History history = History(kOne).Grow(9);
  Feeder feeder;
  feeder.AppendAll(history, 1, 5);
  feeder.StageAll(kTwo, history, 3, 9);  // records 6 to 12
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 5, 7)).ok());
  EXPECT_EQ(feeder.map.last_index(), 7U);
  EXPECT_EQ(RecordOf(feeder.map, 5), 5U) << "below the base, the node's own record counts";
  EXPECT_EQ(RecordOf(feeder.map, 6), 9U);
  EXPECT_EQ(RecordOf(feeder.map, 7), 10U);
}

TEST(LogMap, ARepeatedStageRepairsADamagedOne) {
  const History history = History(kOne).Grow(1);
  Feeder feeder;
  ASSERT_TRUE(feeder.Stage(kTwo, history[1], Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Stage(kTwo, history[1]).ok());
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 0, 1)).ok());
  EXPECT_FALSE(feeder.Recovered().entries[0].faulty);
  EXPECT_EQ(RecordOf(feeder.map, 1), 2U);
}

TEST(LogMap, AFaultyEntryKeepsItsIdentityUntilItIsRepaired) {
  const History history = History(kOne).Grow(3);
  Feeder feeder;
  ASSERT_TRUE(feeder.Append(history[1]).ok());
  ASSERT_TRUE(feeder.Append(history[2], 0, Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Append(history[3]).ok());
  EXPECT_TRUE(feeder.Recovered().entries[1].faulty);
  EXPECT_EQ(feeder.Recovered().entries[1].header, history[2]);
  EXPECT_FALSE(feeder.map.Find(2).has_value());
  EXPECT_EQ(feeder.map.Find(1)->through, 1U);
  EXPECT_EQ(RecordOf(feeder.map, 3), 3U);

  EntryHeader other = history[2];
  other.crc = 1;
  EXPECT_THAT(feeder.map.Repair(other, 9, Bytes::kIntact).message(), HasSubstr("another identity"));
  EXPECT_TRUE(feeder.map.Repair(history[2], 8, Bytes::kFaulty).ok());
  EXPECT_TRUE(feeder.Recovered().entries[1].faulty);
  EXPECT_TRUE(feeder.map.Repair(history[2], 9, Bytes::kIntact).ok());
  EXPECT_FALSE(feeder.Recovered().entries[1].faulty);
  EXPECT_EQ(RecordOf(feeder.map, 2), 9U);
}

TEST(LogMap, AFaultyStagedEntryIsFaultyInTheLog) {
  const History history = History(kOne).Grow(2);
  Feeder feeder;
  ASSERT_TRUE(feeder.Stage(kTwo, history[1], Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Stage(kTwo, history[2]).ok());
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 0, 2)).ok());
  EXPECT_TRUE(feeder.Recovered().entries[0].faulty);
  EXPECT_FALSE(feeder.Recovered().entries[1].faulty);
}

TEST(LogMap, ADamagedRepeatNeverHidesAnIntactCopy) {
  const History history = History(kOne).Grow(3);
  Feeder feeder;
  ASSERT_TRUE(feeder.Append(history[1]).ok());
  ASSERT_TRUE(feeder.map.Repair(history[1], ++feeder.location, Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Stage(kTwo, history[2]).ok());
  ASSERT_TRUE(feeder.Stage(kTwo, history[2], Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Stage(kTwo, history[3]).ok());
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 1, 3)).ok());
  for (const RecoveredEntry& entry : feeder.Recovered().entries) EXPECT_FALSE(entry.faulty);
  EXPECT_EQ(RecordOf(feeder.map, 1), 1U);
  EXPECT_EQ(RecordOf(feeder.map, 2), 3U);
  EXPECT_EQ(RecordOf(feeder.map, 3), 5U);
}

TEST(LogMap, ADamagedAdoptionLeavesTheCopiesOfTheOldLog) {
  const History history = History(kOne).Grow(6);
  for (const uint64_t located_every : {1, 64}) {
    Feeder feeder({.identities_from = 1, .located_every = located_every});
    feeder.AppendAll(history, 1, 5);
    for (LogIndex i = 3; i <= 6; ++i) {  // records 6 to 9
      ASSERT_TRUE(feeder.Stage(kTwo, history[i], i == 3 ? Bytes::kIntact : Bytes::kFaulty).ok());
    }
    ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2, 6)).ok());
    const RecoveredLog log = feeder.Recovered();
    EXPECT_FALSE(log.entries[3].faulty);
    EXPECT_FALSE(log.entries[4].faulty);
    EXPECT_TRUE(log.entries[5].faulty) << "the old log did not have it";
    EXPECT_EQ(RecordOf(feeder.map, 3), 6U);
    EXPECT_EQ(feeder.map.Find(3)->through, 3U);
    EXPECT_EQ(RecordOf(feeder.map, 4), 4U);
    EXPECT_EQ(RecordOf(feeder.map, 5), 5U);
    EXPECT_FALSE(feeder.map.Find(6).has_value());
  }
}

TEST(LogMap, AnEntryOfAnotherHistoryIsNotACopy) {
  const History old = History(kOne).Grow(4);
  const History adopted = History(kOne).Grow(3).Reign(kTwo).Grow(4);
  Feeder feeder;
  feeder.AppendAll(old, 1, 4);
  ASSERT_TRUE(feeder.Stage(kThree, adopted[3], Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Stage(kThree, adopted[4], Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.map.Adopt(adopted.Adopted(kThree, 2, 4)).ok());
  EXPECT_FALSE(feeder.Recovered().entries[2].faulty);
  EXPECT_TRUE(feeder.Recovered().entries[3].faulty);
}

TEST(LogMap, AnIntactCopyOutlivesSeveralDamagedAdoptions) {
  const History history = History(kOne).Grow(3);
  Feeder feeder;
  ASSERT_TRUE(feeder.Append(history[1]).ok());
  ASSERT_TRUE(feeder.Append(history[2], 0, Bytes::kFaulty).ok());
  ASSERT_TRUE(feeder.Append(history[3]).ok());
  ASSERT_TRUE(feeder.map.Repair(history[2], ++feeder.location, Bytes::kIntact).ok());  // record 4
  for (const Epoch epoch : {kTwo, kThree}) {
    for (LogIndex i = 2; i <= 3; ++i) ASSERT_TRUE(feeder.Stage(epoch, history[i], Bytes::kFaulty).ok());
    ASSERT_TRUE(feeder.map.Adopt(history.Adopted(epoch, 1, 3)).ok());
  }
  EXPECT_EQ(RecordOf(feeder.map, 2), 4U);
  EXPECT_EQ(RecordOf(feeder.map, 3), 3U);
}

TEST(LogMap, TheOnlyIntactCopyIsKeptAsLongAsItsEntryIsNeeded) {
  const History history = History(kOne).Grow(6);
  Feeder feeder;
  feeder.AppendAll(history, 1, 5);
  const LogBase base = {.accepted = {}, .commit = 0, .last_index = 3, .last_hash = history.Hash(3)};  // before record 4
  std::vector<Bytes> staged = {Bytes::kIntact, Bytes::kFaulty, Bytes::kIntact, Bytes::kIntact};
  const auto adopt = [&](Feeder* into) {
    for (LogIndex i = 3; i <= 6; ++i) ASSERT_TRUE(into->Stage(kTwo, history[i], staged[i - 3]).ok());
    ASSERT_TRUE(into->map.Adopt(history.Adopted(kTwo, 2, 6)).ok());
  };
  adopt(&feeder);
  EXPECT_EQ(feeder.map.LowestLocation(4), 4U);
  EXPECT_EQ(feeder.map.LowestLocation(5), 8U);

  // A journal that begins with that copy finds it too.
  Feeder late;
  late.map = LogMap({.identities_from = 4, .located_every = 1}, base);
  late.location = 3;
  late.AppendAll(history, 4, 5);
  adopt(&late);
  EXPECT_EQ(RecordOf(late.map, 4), 4U);

  // Once that copy is deleted, the log begins after its entry, although the damaged copy is still there.
  feeder.map.ForgetIdentities();
  feeder.map.DropBelow(5);
  EXPECT_EQ(feeder.map.first_index(), 5U);
  EXPECT_FALSE(feeder.map.Find(4).has_value());
  EXPECT_EQ(RecordOf(feeder.map, 5), 8U);
  EXPECT_EQ(feeder.map.LowestLocation(1), 8U);
}

TEST(LogMap, BelowTheWantedIdentitiesOnlyFaultyOnesAreReported) {
  const History history = History(kOne).Grow(5000);
  Feeder feeder({.identities_from = 4990, .located_every = 64});
  for (LogIndex i = 1; i <= 5000; ++i) {
    ASSERT_TRUE(feeder.Append(history[i], 0, i == 100 ? Bytes::kFaulty : Bytes::kIntact).ok());
  }
  const RecoveredLog log = feeder.Recovered();
  ASSERT_EQ(log.entries.size(), 11U);
  EXPECT_EQ(log.entries.front().header, history[4990]);
  ASSERT_EQ(log.faulty_below.size(), 1U);
  EXPECT_EQ(log.faulty_below[0], history[100]);
}

TEST(LogMap, SparseLocationsLeadToEveryEntry) {
  const History history = History(kOne).Grow(5000);
  Feeder feeder({.identities_from = 4000, .located_every = 64});
  feeder.AppendAll(history, 1, 3000);
  feeder.StageAll(kTwo, history, 2001, 5000);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kTwo, 2500, 5000)).ok());
  for (LogIndex i = 1; i <= 5000; ++i) {
    const uint64_t record = i <= 2500 ? i : 3000 + (i - 2000);
    ASSERT_EQ(RecordOf(feeder.map, i), record) << i;
    ASSERT_GE(feeder.map.Find(i)->through, i);
  }
  EXPECT_EQ(feeder.Recovered().entries.size(), 1001U);
}

TEST(LogMap, InterleavedRecordsDoNotConfuseTheLog) {
  const History history = History(kOne).Grow(100);
  Feeder feeder({.located_every = 64});
  for (LogIndex i = 1; i <= 100; ++i) {
    ASSERT_TRUE(feeder.Append(history[i]).ok());
    ASSERT_TRUE(feeder.Stage(kThree, history[i]).ok());
  }
  for (LogIndex i = 1; i <= 100; ++i) EXPECT_EQ(RecordOf(feeder.map, i), 2 * i - 1);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kThree, 50, 100)).ok());
  for (LogIndex i = 51; i <= 100; ++i) EXPECT_EQ(RecordOf(feeder.map, i), 2 * i);
}

TEST(LogMap, ACopiedStateCanBeTheBaseOfAShorterLog) {
  const History history = History(kOne).Grow(4).Reign(kTwo).Grow(12);
  Feeder feeder;
  feeder.AppendAll(history, 1, 2);
  feeder.StageAll(kTwo, history, 9, 10);
  AdoptLog adopt = history.Adopted(kTwo, 8, 10, 8);
  EXPECT_THAT(feeder.map.Adopt(adopt).message(), HasSubstr("begins with 8 entries, but there are 2"));
  adopt.from = AdoptLog::Base::kState;
  ASSERT_TRUE(feeder.map.Adopt(adopt).ok());
  ASSERT_TRUE(feeder.Append(history[11]).ok());
  const RecoveredLog log = feeder.Recovered();
  EXPECT_EQ(log.first_index, 9U);
  EXPECT_EQ(log.last_index, 11U);
  EXPECT_EQ(log.last_hash, history.Hash(11));
  EXPECT_EQ(log.commit, 8U);
  ASSERT_EQ(log.entries.size(), 3U);
  EXPECT_EQ(log.entries[0].header, history[9]);
  EXPECT_FALSE(feeder.map.Find(2).has_value());
  EXPECT_EQ(RecordOf(feeder.map, 10), 4U);
}

TEST(LogMap, ACopiedStateReplacesALogOfAnotherHistory) {
  const History ours = History(kOne).Grow(5);
  const History theirs = History(kOne).Grow(3).Reign(kTwo).Grow(6);
  Feeder feeder;
  feeder.AppendAll(ours, 1, 5);
  feeder.StageAll(kThree, theirs, 6, 6);
  AdoptLog adopt = theirs.Adopted(kThree, 5, 6, 5);
  EXPECT_THAT(feeder.map.Adopt(adopt).message(), HasSubstr("begins with another entry 5"));
  adopt.from = AdoptLog::Base::kState;
  ASSERT_TRUE(feeder.map.Adopt(adopt).ok());
  EXPECT_EQ(feeder.Recovered().first_index, 6U);
  EXPECT_EQ(feeder.Recovered().last_hash, theirs.Hash(6));
}

TEST(LogMap, ALogCanConsistOfACopiedStateAlone) {
  const History history = History(kOne).Grow(6);
  Feeder feeder;
  AdoptLog adopt = history.Adopted(kOne, 5, 5, 5);
  adopt.from = AdoptLog::Base::kState;
  ASSERT_TRUE(feeder.map.Adopt(adopt).ok());
  const RecoveredLog log = feeder.Recovered();
  EXPECT_EQ(log.last_index, 5U);
  EXPECT_EQ(log.last_hash, history.Hash(5));
  EXPECT_TRUE(log.entries.empty());
  EXPECT_THAT(feeder.Append(History(kTwo).Grow(6)[6]).message(), HasSubstr("does not follow"));
  EXPECT_TRUE(feeder.Append(history[6]).ok());
}

TEST(LogMap, EntriesThatWereStagedBeforeReadingBeganAreNotMissed) {
  // The log was still empty, so the base looks like that of a new journal.
  const History history = History(kOne).Grow(6);
  Feeder feeder;
  feeder.map = LogMap({.located_every = 1}, LogBase{});
  feeder.StageAll(kOne, history, 4, 6);
  ASSERT_TRUE(feeder.map.Adopt(history.Adopted(kOne, 0, 6)).ok());
  EXPECT_EQ(feeder.Recovered().first_index, 4U);
  Feeder whole;
  whole.StageAll(kOne, history, 4, 6);
  EXPECT_THAT(whole.map.Adopt(history.Adopted(kOne, 0, 6)).message(), HasSubstr("entry 1 was never staged"));
}

TEST(LogMap, ARepairFromBeforeTheLogIsUsedIfTheAdoptedCopyIsDamaged) {
  History history(kOne);
  history.Grow(2);
  LogMap map({.located_every = 1}, LogBase{.accepted = kOne, .last_index = 1, .last_hash = history.Hash(1)});
  ASSERT_TRUE(map.Repair(history[1], 5, Bytes::kIntact).ok());
  ASSERT_TRUE(map.Stage(kTwo, history[1], 6, Bytes::kFaulty).ok());
  ASSERT_TRUE(map.Stage(kTwo, history[2], 7, Bytes::kIntact).ok());
  ASSERT_TRUE(map.Adopt(history.Adopted(kTwo, 0, 2)).ok());
  ASSERT_TRUE(map.Find(1).has_value());
  EXPECT_EQ(map.Find(1)->location, 5U);
}

TEST(LogMap, ASegmentIsNeededOnlyForItsOwnEntries) {
  const History history = History(kOne).Grow(6);
  Feeder feeder({.identities_from = 1, .located_every = 64});
  feeder.AppendAll(history, 1, 3);
  EXPECT_EQ(feeder.map.LowestLocation(3), 1U) << "the search starts at the first entry";
  feeder.map.BeginSegment();
  feeder.AppendAll(history, 4, 6);
  EXPECT_EQ(feeder.map.LowestLocation(4), 4U);
  EXPECT_EQ(RecordOf(feeder.map, 6), 6U);
}

}  // namespace
}  // namespace fila::journal
