// Rule 24, told by cases: links that carry less than the nodes want to send. scenario.h explains the words.
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

std::string LedByThree(const std::string& links) { return "nodes 3 " + links + "\nstart 1 2 3\nleader 3\nrun 500\n"; }

// The last call is named `name` and 1.
std::string BulkLoad(int calls, const std::string& how, const std::string& name = "c") {
  std::string story;
  for (int i = calls; i > 0; --i)
    absl::StrAppend(&story, "enqueue ", name, i, " ", name, i, " ", how, " within 60000\n");
  return story;
}

constexpr char kUndisturbed[] = "\nnever leader_stepped_down\nnever leader_timeout\nleaders 1\n";

TEST(FullLinks, WithoutPacingOneProducerTopplesLeaderAfterLeader) {
  const std::string load = LedByThree("mbit 10 unpaced 3") + BulkLoad(4, "at 3 mib 1");
  EXPECT_EQ(Play(load + "event leader_stepped_down\nevent epoch_start\nevent epoch_start"), "");
}

// Two copies of 4 MiB need 6.7 s.
TEST(FullLinks, AProducerGetsWhatTheLinkCarriesAndCausesNoElection) {
  for (const std::string& load : {BulkLoad(1, "at 3 mib 4"), BulkLoad(4, "at 3 mib 1"), BulkLoad(256, "at 3 kib 16"),
                                  BulkLoad(16, "at 1 kib 256")}) {
    EXPECT_EQ(Play(LedByThree("mbit 10") + load + "c1 is done within 7500\ncommitted 1 within 900\n" +
                   "committed 2 within 900\nnever route" + kUndisturbed),
              "");
  }
}

TEST(FullLinks, FourFollowersShareTheLeadersLink) {
  EXPECT_EQ(Play("nodes 5 mbit 10\nstart 1 2 3 4 5\nleader 5\n" + BulkLoad(2, "at 5 mib 1") + "c1 is done within 7500" +
                 kUndisturbed),
            "");
}

TEST(FullLinks, ASmallTaskPassesTheBacklogOfAnotherQueue) {
  for (const std::string at : {"at 3", "at 1"}) {
    EXPECT_EQ(Play(LedByThree("mbit 100") + BulkLoad(150, at + " kib 100") + "run 400\nenqueue s s into other " + at +
                   "\ns is done within 800\nc1 is open\nc1 is done" + kUndisturbed),
              "");
  }
}

TEST(FullLinks, AFastLinkThatIsSuddenlyThrottledCausesNoElection) {
  for (const std::string node : {"3", "1"}) {
    EXPECT_EQ(Play(LedByThree("mbit 1000") + BulkLoad(6, "at 3 mib 1", "fast") + "fast1 is done\nthrottle " + node +
                   " 10\n" + BulkLoad(4, "at 3 mib 1") + "c1 is done within 7500\ncommitted 1" + kUndisturbed),
              "");
  }
}

TEST(FullLinks, ALargeDeliveryThroughAFollowerCrossesTheLinkOnce) {
  EXPECT_EQ(Play(LedByThree("mbit 10") + BulkLoad(2, "at 3 mib 4") + R"(
    c1 is done within 15000
    run 1000
    dequeue a at 1 lease 60000
    a got c2 attempt 1 within 3900
    dequeue b at 1 lease 60000
    b got c1 attempt 1 within 3900)" +
                 kUndisturbed),
            "");
}

// 10 MiB need 8.4 s.
TEST(FullLinks, ANodeThatCatchesUpGetsEachEntryOnce) {
  EXPECT_EQ(Play(LedByThree("mbit 10") + "kill 1\n" + BulkLoad(10, "at 3 mib 1") + R"(
    c1 is done
    transfer t to 2 at 3
    t is done
    start 1
    committed 1 within 9200
    enqueue s s at 2
    s is done
    committed 1 within 300
    leaders 2)"),
            "");
}

TEST(FullLinks, ClientsThatFillTheLinksBufferCauseNoElection) {
  std::string story = LedByThree("mbit 10");
  for (int i = 0; i < 40; ++i) story += "download 3 160\nrun 100\n";  // until it holds 1.2 s
  EXPECT_EQ(Play(story + "enqueue s s at 3\ns is done" + kUndisturbed), "");
}

TEST(FullLinks, ALeaderThatIsLostInABulkLoadIsReplacedAsUsual) {
  const std::string load = LedByThree("mbit 100") + BulkLoad(12, "at 3 mib 1") + "run 1300\n";
  EXPECT_EQ(Play(load + "kill 3\nleader 2 within 300"), "");
  EXPECT_EQ(Play(load + "cut 3 1\ncut 3 2\nleader 2 within 600"), "");
  EXPECT_EQ(Play(load + "cut 1 > 3\ncut 2 > 3\nleader 2 within 700"), "");
}

TEST(FullLinks, OnlyASilentLeaderBehindACongestedLinkIsReplacedLater) {
  const std::string load = LedByThree("mbit 10") + BulkLoad(4, "at 3 mib 1") + "run 2500\n";
  EXPECT_EQ(Play(load + "kill 3\nleader 2 within 100"), "");
  EXPECT_EQ(Play(load + "cut 3 1\ncut 3 2\nrun 1000\nheal\nc1 is done" + kUndisturbed), "");
  EXPECT_EQ(Play(load + "cut 3 1\ncut 3 2\nleader 2 within 2200"), "");
  EXPECT_EQ(Play(load + "c1 is done\nrun 5500\ncut 3 1\ncut 3 2\nleader 2 within 450"), "");
}

TEST(FullLinks, AnElectionEndsAlthoughANodeLacksALargeEntry) {
  for (const std::string node : {"1", "2"}) {
    EXPECT_EQ(Play(LedByThree("mbit 10") + "kill " + node + "\n" + BulkLoad(1, "at 3 mib 4") +
                   "c1 is done\nrun 200\nkill 3\nstart " + node + "\nsome leader within 4500\nleaders 2"),
              "");
  }
}

TEST(FullLinks, OneLargeTaskOnALongLinkDelaysNoFailover) {
  EXPECT_EQ(Play(LedByThree("mbit 1000 delay 20") + BulkLoad(1, "at 3 kib 500") +
                 "c1 is done\ncut 3 1\ncut 3 2\nevent leader_timeout within 430\nleader 2"),
            "");
}

TEST(FullLinks, FollowersWaitForTheRestOfAMessageThatHasBegun) {
  EXPECT_EQ(Play(LedByThree("mbit 10") + BulkLoad(1, "at 3 mib 1") +
                 "run 5\ncut 3 > 1\ncut 3 > 2\nrun 700\nnever leader_timeout"),
            "");
}

TEST(FullLinks, ALongLinkIsFilledToo) {
  EXPECT_EQ(Play(LedByThree("mbit 100 delay 80") + BulkLoad(12, "at 3 mib 1") + "c1 is done within 3200"), "");
}

}  // namespace
}  // namespace fila::sim
