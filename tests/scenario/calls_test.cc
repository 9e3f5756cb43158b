// What clients see of their calls. scenario.h explains the words.
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(Calls, AForwardedCallSurvivesItsLeader) {
  EXPECT_EQ(PlayThree(R"(
    stall 3 300
    stall 2 300
    enqueue a t1 at 1
    run 5
    kill 3
    a is done
    leader 2
  )"),
            "");
}

TEST(Calls, ALostCallIsSentAgain) {
  EXPECT_EQ(Play(R"(
    nodes 3 datagrams
    start 1 2 3
    leader 3
    cut 1 > 3
    enqueue a t1 at 1
    run 1              # lost, as when the leader's inbox is full
    heal
    a is done within 700
  )"),
            "");
}

TEST(Calls, ADequeueWaitsOnlyAsLongAsItWants) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 1 wait 200
    run 190
    a is open
    a got nothing within 20
  )"),
            "");
}

TEST(Calls, ADequeueGetsATaskThatOnlyAFollowerHasApplied) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 3
    a got nothing      # so the leader knows the queue as empty
    jam 3 50
    enqueue b t1 at 3
    run 10
    committed 1        # node 1 shows t1 as ready
    dequeue c at 3
    c got t1 attempt 1
  )"),
            "");
}

TEST(Calls, AReplacedLeaderDoesNotSayThatNothingIsReady) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 3
    a got nothing
    cut 1 > 3
    cut 2 > 3
    dequeue b at 3
    run 50             # for all that node 3 knows, another node leads by now
    b is open
    leader 2
    enqueue c t1 at 2
    c is done
    heal
    b got t1 attempt 1
  )"),
            "");
}

TEST(Calls, PollingAnEmptyQueueNeedsNoDisk) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 3
    a got nothing
    stall 1 500
    stall 2 500
    stall 3 500
    dequeue b at 1
    b got nothing within 2
    dequeue c at 3 wait 60
    run 50
    cut 1 > 3
    cut 2 > 3
    c got nothing within 11   # a quorum has answered while it waited
  )"),
            "");
}

TEST(Calls, AWaitingDequeueGetsItsTaskWhenTheRateAllowsIt) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    enqueue b t2 at 3
    enqueue c t3 at 3
    rate d 10 at 3
    d is done
    dequeue e at 3
    e got t1 attempt 1
    dequeue f at 1 wait 4000
    run 80
    f is open
    f got t2 attempt 1 within 30
    dequeue g at 1 wait 4000
    run 10
    kill 3
    leader 2
    g got t3 attempt 1 within 200
  )"),
            "");
}

TEST(Calls, AStopEndsTheWaitOfItsDequeues) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 1 wait 4000
    dequeue b at 3 wait 4000
    run 1
    stop 1
    a got nothing within 5
    b is open
    stop 3             # likewise where they wait at the leader itself
    b got nothing within 5
  )"),
            "");
}

TEST(Calls, ADequeueWhoseClientLeftIsForgotten) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 1 wait 4000
    run 20
    cancel a
    message forward_reply 3->1 within 5   # so that node 1 forgets it, too
    enqueue b t1 at 2
    b is done
    dequeue c at 2
    c got t1 attempt 1
  )"),
            "");
}

// Dequeues can wait for long without being lost, so they are not a reason to ask for an ack only later.
TEST(Calls, ALostCallIsSentAgainThoughManyDequeuesWait) {
  EXPECT_EQ(Play(R"(
    nodes 3 datagrams
    start 1 2 3
    leader 3
    dequeues 3000 at 1 wait 4000
    run 10
    cut 1 > 3
    read a at 1
    dequeue b at 1
    run 1
    heal
    a is done within 1500
    b got nothing
  )"),
            "");
}

TEST(Calls, NothingMeansThatNoTaskIsReady) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 2
    enqueue b t2 at 2
    b is done
    kill 3
    leader 2           # does not know how many tasks are ready
    dequeue c at 2
    dequeue d at 2
    c got t1 attempt 1
    d got t2 attempt 1
  )"),
            "");
}

TEST(Calls, ADequeueWhoseClientLeftIsNotBroughtToTheNextLeader) {
  EXPECT_EQ(Play(R"(
    nodes 3 without preemption
    start 1 2 3
    leader 3
    enqueue a t1 at 3
    a is done
    cut 3 1
    cut 3 2
    enqueue b t1 at 3
    run 1
    enqueue c t1 at 3
    run 1
    enqueue d t1 at 3
    run 1
    enqueue e t1 at 3
    run 1
    dequeue f at 3 wait 4000   # waits for a place in the log, as nothing is committed any more
    run 1
    cancel f
    leader 2
    dequeue g at 2
    g got t1 attempt 1
    heal
    b is done again
    run 20
    enqueue h t2 at 2
    h is done
    dequeue i at 2
    i got t2 attempt 1
  )"),
            "");
}

TEST(Calls, UnderLoadNewTasksAreRefusedEarlyButAcksAreNot) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    dequeue b at 3
    b got t1 attempt 1
    stall 1 60
    stall 2 60
    stall 3 60
    enqueue c t2 at 3 mib 8
    enqueue d t3 at 3 mib 8
    run 5
    enqueue e t4 at 3 mib 1
    e is refused within 1
    enqueue f t4 at 1 mib 1    # the leader refuses this one
    f is refused within 20
    enqueue s t5 at 1          # large tasks leave room for small ones
    ack g t1 of b at 3
    c is done
    d is done
    s is done
    g says ok
    enqueue h t4 at 1
    h is done
  )"),
            "");
}

TEST(Calls, LargeEnqueuesWaitWhileTheLeadersStoreIsBehind) {
  EXPECT_EQ(PlayThree(R"(
    store 3 behind
    enqueue a t1 at 1
    a is done
    enqueue b t2 at 1 mib 1
    dequeue c at 2
    c got t1 attempt 1
    run 200
    b is open
    store 3 ahead
    b is done
  )"),
            "");
}

TEST(Calls, HeavyDequeuesAndEnqueuesShareOneLimit) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3 mib 2
    a is done
    enqueue b t2 at 3 mib 2
    b is done
    committed 1
    committed 2
    stall 1 100
    stall 2 100
    dequeue c at 3
    run 10
    dequeue d at 3
    run 10
    enqueue e t3 at 3 mib 1
    run 10
    unsynced 1 at most 1
    c got t1 attempt 1
    d got t2 attempt 1
    e is done
  )"),
            "");
}

TEST(Calls, UnderLoadACallThatMayBeLoggedIsNotRefused) {
  EXPECT_EQ(PlayThree(R"(
    stall 1 200
    stall 2 200
    enqueue a t1 at 1 mib 6
    enqueue b t2 at 2 mib 6
    run 10
    kill 3
    leader 2
    enqueue c t3 at 2 mib 6
    a is done                  # sent again to the new leader, though that one has enough to do
    b is done
  )"),
            "");
}

TEST(Leases, OutliveTheLeaderAndExpireOnTheNext) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    a is done
    dequeue b at 1 lease 400
    b got t1 attempt 1
    kill 3
    leader 2
    dequeue c at 2
    c got nothing
    dequeue d at 2 wait 2000
    d got t1 attempt 2
    ack e t1 of b at 1
    e says stale
    ack f t1 of d at 1
    f says ok
    ack g t1 of d at 2
    g says already done
  )"),
            "");
}

TEST(Leases, ALeaseWhoseClientLeftGoesBackThoughTheLeaderDies) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 1 wait 4000 lease 30000
    run 20
    cut 3 > 1          # the lease is on its way ...
    enqueue b t1 at 3
    b is done
    run 5
    cut 1 > 3
    cancel a           # ... when the client leaves
    heal 3 > 1
    run 5              # node 1 returns it, and that gets stuck
    kill 3
    dequeue c at 2 wait 1000
    c got t1 attempt 1
  )"),
            "");
}

TEST(Reads, AFollowerReflectsWhatWasAcknowledged) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 2
    a is done
    read b at 1
    b is done
    cut 3 1
    cut 3 2
    read c at 3        # a leader that is cut off answers no reads
    run 60
    c is open
    heal
    c is done
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
