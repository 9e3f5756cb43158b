// Rule 10, told by cases: a follower that the quorum doesn't need. scenario.h explains the words.
#include <string>

#include "absl/strings/substitute.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

// Ends just after both followers got an entry.
constexpr char kAfterOneTask[] = R"(
  nodes 3 gather 4
  start 1 2 3
  leader 3
  run 50
  enqueue a t1 at 3
  a is on 3 disks
)";

TEST(SpareFollower, GetsEntriesThatFollowCloselyALittleLater) {
  EXPECT_EQ(Play(kAfterOneTask + std::string(R"(
    enqueue b t2 at 3
    b is on 2 disks
    committed 1 within 12
    committed 2 within 12
  )")),
            "");
}

TEST(SpareFollower, TakesOverFromOneWhoseDiskHangs) {
  for (const std::string node : {"1", "2"}) {
    EXPECT_EQ(Play(kAfterOneTask + ("stall " + node) + R"( 400
      enqueue b t2 at 3
      b is done within 6
      enqueue c t3 at 3
      c is done within 2
    )"),
              "");
  }
}

// Both followers got an entry 10 ms ago, which is longer than the gather_interval.
std::string UnderLightLoad(const std::string& story, const std::string& world = "") {
  return Play("nodes 3 gather 4 relaxed 40 " + world + R"(
    start 1 2 3
    leader 3
    run 100
    enqueue a t1 at 3
    a is on 3 disks
    run 10
  )" + story);
}

// The same, once the leader has learnt how long its followers take.
std::string AfterManyTasks(const std::string& story) {
  std::string before;
  for (int i = 0; i < 10; ++i) absl::SubstituteAndAppend(&before, "run 100\n enqueue w$0 u$0 at 3\n", i);
  return UnderLightLoad(before + "run 10\n" + story);
}

TEST(SpareFollower, WaitsLongerUnderLightLoad) {
  EXPECT_EQ(UnderLightLoad(R"(
    enqueue b t2 at 3
    b is on 2 disks
    committed 1 within 80
    committed 2 within 80
  )"),
            "");
}

TEST(SpareFollower, DoesNotWaitLongerForLargeTasksOrSlowDisks) {
  EXPECT_EQ(UnderLightLoad("enqueue b t2 at 3 kib 64\n b is on 3 disks"), "");
  EXPECT_EQ(UnderLightLoad(R"(
    enqueue b t2 at 3
    b is done
    run 10
    enqueue c t3 at 3
    c is on 3 disks
  )",
                           "sync 15"),
            "");
}

TEST(SpareFollower, DoesNotWaitLongerOnceFourBatchesAreUncommitted) {
  // One slow sync makes node 1 the spare. A commit takes just over 3 ms.
  std::string story = "run 100\n stall 1 15\n enqueue b t2 at 3\n run 20\n";
  for (int i = 1; i <= 8; ++i) absl::SubstituteAndAppend(&story, "rate g$0 $0 at 3\n run 1\n", i);
  EXPECT_EQ(UnderLightLoad(story + "message prepare 3->1 within 1", "delay 1 sync 1"), "");
}

TEST(SpareFollower, StepsInAtOnceUnderLightLoadToo) {
  for (const std::string fault : {"stall 1 400", "stall 2 400", "cut 1 3", "cut 2 3"}) {
    EXPECT_EQ(AfterManyTasks(fault + "\n enqueue b t2 at 3\n b is done within 2"), "") << fault;
  }
}

TEST(SpareFollower, LearnsSoonThatAChangeOfVotersIsCommitted) {
  EXPECT_EQ(UnderLightLoad(R"(
    kill 1
    wipe 1
    start 1
    ready 1
    run 200
    admit h 1 at 3
    h answers admitted
    committed 1 within 8
    committed 2 within 8
  )"),
            "");
}

TEST(SpareFollower, StaysCloseIfItsClientsRead) {
  for (const std::string node : {"1", "2"}) {
    EXPECT_EQ(UnderLightLoad(absl::Substitute(R"(
      enqueue b t2 at 3
      b is done
      read r at $0
      r is done within 2
      run 10
      enqueue c t3 at 3
      c is done
      committed $0 within 5
    )",
                                              node)),
              "");
  }
}

TEST(SpareFollower, ShowsWhatWasWrittenThroughIt) {
  constexpr char kStory[] = R"(
    enqueue b t2 at 3
    committed $0 within 80
    enqueue c t3 at $0
    c is done
    committed $0 within 5
  )";
  for (const int node : {1, 2}) EXPECT_EQ(UnderLightLoad(absl::Substitute(kStory, node)), "");
}

TEST(SpareFollower, DoesNotHoldUpAHandover) {
  // One slow sync makes node 1 the spare for a while.
  EXPECT_EQ(AfterManyTasks(R"(
    run 100
    stall 1 3
    enqueue b t2 at 3
    run 10
    enqueue c t3 at 3
    c is on 2 disks
    transfer e to 1 at 3
    e is done within 8
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
