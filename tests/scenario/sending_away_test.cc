// Rule 19: how long calls wait at a node without a leader.
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(SendingAway, AFollowerThatIsCutOffEndsItsCallsAndSaysWhichMayBeDone) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 1 wait 20000 within 30000
    run 200
    cut 1 2
    cut 1 3
    enqueue b t1 at 1 within 30000
    read c at 1 within 30000
    run 3000
    enqueue d t2 at 1 within 30000
    a is open
    a is unknown within 1500
    b is unknown within 10
    c is refused within 10
    d is refused within 10
    event callers_sent_away
  )"),
            "");
}

TEST(SendingAway, SoDoesALeaderThatIsCutOff) {
  EXPECT_EQ(PlayThree(R"(
    run 200
    cut 3 1
    cut 3 2
    enqueue a t1 at 3 within 30000
    run 3500
    a is open
    a is unknown within 1000
  )"),
            "");
}

TEST(SendingAway, ALaterCallIsRefusedAtOnceUnlessALeaderMayBeAboutToWin) {
  EXPECT_EQ(PlayThree(R"(
    run 200
    cut 1 2
    cut 1 3
    run 5000
    enqueue a t1 at 1 within 30000
    a is refused within 10
    kill 3
    stall 2 6000           # the election can't end
    heal
    run 500
    enqueue b t2 at 1 within 30000
    run 3500
    b is open
    enqueue c t3 at 1 within 30000
    b is refused within 1000
    c is done
  )"),
            "");
}

TEST(SendingAway, WhileAMajorityIsDownAllCallsWaitInTheMailbox) {
  EXPECT_EQ(PlayThree(R"(
    dequeue b at 1 wait 20000 within 30000
    run 200
    kill 2 3
    run 100
    enqueue a t1 at 1 within 30000
    run 15000
    a is open
    b is open
    start 2
    a is done
    b is done
    never callers_sent_away
  )"),
            "");
}

TEST(SendingAway, PeersThatFalterBeforeTheyDieAreDownToo) {
  EXPECT_EQ(PlayThree(R"(
    run 200
    cut 1 2
    cut 1 3
    run 700
    kill 2 3
    heal
    enqueue a t1 at 1 within 30000
    run 15000
    a is open
    never callers_sent_away
  )"),
            "");
}

TEST(SendingAway, AnElectionEndsNoCall) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 1 wait 20000 within 30000
    run 5000
    kill 3
    run 5000
    start 3
    run 1000
    kill 3
    enqueue b t1 at 1
    b is done
    a got t1 attempt 1
    never callers_sent_away
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
