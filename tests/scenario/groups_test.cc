// Groups open, and keys replace tasks, while nothing else happens in the cluster or its leader dies.
#include <gtest/gtest.h>

#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(Groups, AWaitingDequeueIsServedAtTheGroupsRateAlsoByTheNextLeader) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 group x at 3
    enqueue b t2 group x at 3
    enqueue c t3 group x at 3
    rate d 2 group x at 3
    d is done
    dequeue e at 3 lease 9000
    e got t1 attempt 1
    dequeue f at 1 wait 4000 lease 9000
    run 490
    f is open
    f got t2 attempt 1 within 20
    dequeue g at 1 wait 4000
    kill 3
    run 490
    g is open
    g got t3 attempt 1 within 20
  )"),
            "");
}

TEST(Groups, ASnoozeHoldsOnlyItsGroupAndOutlivesTheLeader) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 group x at 3
    enqueue b t2 group x at 3
    b is done
    dequeue c at 3
    c got t1 attempt 1
    snooze d t1 of c for 500 at 3
    d says ok
    enqueue e t3 group y at 3
    dequeue f at 3 wait 100
    f got t3 attempt 1
    kill 3
    snooze g t1 of c for 500 at 1
    dequeue h at 1 wait 4000
    run 490
    g says already done
    h is open
    h got t1 attempt 1 within 20
  )"),
            "");
}

TEST(Groups, AWaitingDequeueIsServedWhenItsGroupIsResumed) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 group x at 3
    pause b group x at 3
    b is done
    dequeue c at 1 wait 4000
    kill 3
    run 1000
    c is open
    resume d group x at 2
    c got t1 attempt 1 within 20
  )"),
            "");
}

TEST(Debounce, ARepeatAfterTheDedupWindowAndAFailoverReplacesNoNewerTask) {
  EXPECT_EQ(Play(R"(
    nodes 3 window 100
    start 1 2 3
    leader 3
    enqueue a old key k at 3
    enqueue b new key k at 3
    b is done
    kill 3
    run 1000
    enqueue c old key k at 1
    c is done again
    dequeue d at 1
    d got new attempt 1
    dequeue e at 1
    e got nothing
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
