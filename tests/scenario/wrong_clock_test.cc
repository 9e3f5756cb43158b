// Cluster time across a stop of all nodes, with wall clocks that were wrong. scenario.h explains the words.
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

constexpr int kThreeHoursMs = 3 * 3600 * 1000;

std::string AllClocksJump(int ms) { return absl::StrCat("jump 1 ", ms, "\njump 2 ", ms, "\njump 3 ", ms, "\n"); }

std::string LeaseFor(int ms) {
  return absl::StrCat("enqueue a t1 at 1\na is done\ndequeue b at 1 lease ", ms, "\nb got t1 attempt 1\n");
}

TEST(ClusterTime, ALeaseKeepsItsLengthAfterACorrectionAndARestart) {
  for (const int correction : {kThreeHoursMs, -kThreeHoursMs}) {
    EXPECT_EQ(PlayThree(LeaseFor(5000) + AllClocksJump(correction) + R"(
      run 50
      power loss 1 2 3
      run 3000
      start 1 2 3
      some leader
      dequeue c at 1 wait 1000
      c got nothing
      dequeue d at 1 wait 1500
      d got t1 attempt 2
    )"),
              "")
        << correction;
  }
}

TEST(ClusterTime, PassesAsTheWallClocksSayWhileAllNodesAreStopped) {
  EXPECT_EQ(PlayThree(LeaseFor(60000) + "kill 1 2 3\n" + AllClocksJump(58000) + R"(
    start 1 2 3
    some leader
    dequeue c at 1 wait 1000
    c got nothing
    dequeue d at 1 wait 1500
    d got t1 attempt 2
  )"),
            "");
}

TEST(ClusterTime, OfAnIdleClusterContinuesWhereItWasIfTheClocksWereSetBack) {
  EXPECT_EQ(PlayThree(LeaseFor(14000) + "run 12000\nkill 1 2 3\n" + AllClocksJump(-kThreeHoursMs) + R"(
    start 1 2 3
    some leader
    dequeue c at 1 wait 1000
    c got nothing
    dequeue d at 1 wait 3500
    d got t1 attempt 2
  )"),
            "");
}

// The new leader spares the lease for 2 s. If time had stood still, it would have 3 s left.
TEST(ClusterTime, DoesNotStandStillForOneClockThatWasSetBack) {
  EXPECT_EQ(PlayThree(LeaseFor(3000) + R"(
    kill 1 2 3
    jump 3 -3600000
    run 4000
    start 1 2 3
    leader 3
    run 2000
    dequeue c at 1 wait 500
    c got t1 attempt 2
  )"),
            "");
}

// The faults hit each stage: before the command is committed, before the leader's clock has moved, and after that.
TEST(ClusterTime, CatchesUpExactlyOnceThroughAnyFailureAndKeepsLeases) {
  for (const char* fault :
       {"", "kill 3", "cut 3 1\ncut 3 2", "transfer x to 2 at 3", "power loss 1 2 3\nstart 1 2 3"}) {
    for (const char* stage : {"run 0", "run 1", "run 2", "run 3", "run 5", "jam 3 60\nrun 50", "run 50"}) {
      EXPECT_EQ(PlayThree(absl::StrCat(LeaseFor(5000), R"(
        enqueue e soon at 1 for 10000000
        enqueue f late at 1 for 12000000
        f is done
      )",
                                       AllClocksJump(kThreeHoursMs), "run 50\nskip k ", kThreeHoursMs, " at 1\n", stage,
                                       "\n", fault, "\nrun 1000\nskip again ", kThreeHoursMs, R"( at 1
        again is done
        dequeue c at 1 wait 500 lease 60000
        c got soon attempt 1
        ack g soon of c at 1
        dequeue d at 1 wait 3000
        d got nothing
        dequeue h at 1 wait 1500
        h got t1 attempt 2
      )")),
                "")
          << stage << ", " << fault;
    }
  }
}

}  // namespace
}  // namespace fila::sim
