#include "server/replica/log/configurations.h"

#include "gtest/gtest.h"
#include "server/replica/log/voters.h"

namespace fila::replica {
namespace {

constexpr Member kOne{NodeId{1}, Incarnation{11}};
constexpr Member kOneAgain{NodeId{1}, Incarnation{12}};
constexpr Member kTwo{NodeId{2}, Incarnation{21}};
constexpr Member kThree{NodeId{3}, Incarnation{31}};

Entry ConfigAt(LogIndex index, const std::vector<Member>& members) {
  return MakeEntry({.index = index, .epoch = {.round = 1, .node = NodeId{3}}, .kind = EntryKind::kConfig},
                   EncodeMembers(members));
}

Configurations Formed() { return Configurations({.index = 0, .epoch = {}, .members = {kOne, kTwo, kThree}}); }

TEST(Configurations, OneWithASuccessorIsCommitted) {
  Configurations configurations = Formed();
  configurations.OnAppend(ConfigAt(5, {kOne, kTwo}));
  EXPECT_EQ(configurations.Committed(4).index, 0U);
  EXPECT_EQ(configurations.Committed(5).index, 5U);
  configurations.OnAppend(ConfigAt(7, {kOne}));
  EXPECT_EQ(configurations.Committed(4).index, 5U);
}

class VotersOfALog : public ::testing::Test {
 protected:
  VotersOfALog() { voters_.Learn(Formed().newest()); }

  Entry Next(const std::vector<Member>& members) const {
    Entry entry = ConfigAt(log_.last_index() + 1, members);
    entry.header.previous_hash = log_.last_hash();
    return entry;
  }

  Log log_{1, Formed().newest()};
  Voters voters_{&log_};
};

TEST_F(VotersOfALog, UntilAReplacementIsCommittedNeitherDiskCounts) {
  log_.Append(Next({kOneAgain, kTwo, kThree}));
  EXPECT_EQ(voters_.Counting(), (std::vector<Member>{kTwo, kThree}));
  EXPECT_TRUE(voters_.Learn(log_.configurations().newest()));
  EXPECT_EQ(voters_.Counting(), (std::vector<Member>{kOneAgain, kTwo, kThree}));
  EXPECT_FALSE(voters_.Learn(Formed().newest()));
}

TEST_F(VotersOfALog, ARemovedNodeCountsUntilThatIsCommitted) {
  log_.Append(Next({kTwo, kThree}));
  EXPECT_TRUE(voters_.Counts(kOne));
  voters_.Learn(log_.configurations().newest());
  EXPECT_FALSE(voters_.Counts(kOne));
}

TEST_F(VotersOfALog, CuttingOffAReplacementRestoresTheOldDisk) {
  log_.Append(Next({kOneAgain, kTwo, kThree}));
  log_.TruncateTo(0);
  EXPECT_TRUE(voters_.Counts(kOne));
  EXPECT_EQ(voters_.pending(), nullptr);
}

TEST_F(VotersOfALog, WithADamagedConfigNoDiskIsSureToCountUntilItIsRepaired) {
  const Entry config = Next({kOneAgain, kTwo, kThree});
  log_.Append({config.header, nullptr});
  EXPECT_TRUE(voters_.Counting().empty());
  log_.Repair(config);
  EXPECT_EQ(voters_.Counting(), (std::vector<Member>{kTwo, kThree}));
}

TEST_F(VotersOfALog, TheRivalOfACommittedConfigMeansNothing) {
  log_.Append(MakeEntry({.index = 1, .previous_hash = log_.last_hash()}, ""));
  log_.Append(Next({kOneAgain, kTwo, kThree}));
  voters_.Learn({.index = 1, .epoch = {.round = 2, .node = NodeId{2}}, .members = {kOne, kTwo}});
  EXPECT_FALSE(voters_.InLog());
  EXPECT_EQ(voters_.Counting(), (std::vector<Member>{kOne, kTwo}));
}

TEST(Configurations, OtherEntriesChangeNothing) {
  Configurations configurations = Formed();
  configurations.OnAppend(MakeEntry({.index = 5, .kind = EntryKind::kBatch}, EncodeMembers({kTwo})));
  EXPECT_EQ(configurations.newest().index, 0U);
}

TEST(Configuration, IsDecodedAsItWasEncoded) {
  EXPECT_EQ(DecodeMembers(EncodeMembers({kOne, kTwo})), (std::vector<Member>{kOne, kTwo}));
  EXPECT_EQ(DecodeMembers("not a configuration"), std::nullopt);
  EXPECT_EQ(DecodeMembers(""), std::nullopt);
}

}  // namespace
}  // namespace fila::replica
