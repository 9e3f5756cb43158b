// A node that gets no answer to its client's call sends it again, to the next leader. The answer must still be true,
// also if two come. scenario.h explains the words.
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(Repeats, AnEnqueueIsNoDuplicateOfItself) {
  EXPECT_EQ(PlayThree(R"(
    cut 3 > 1              # the leader's answer is lost
    enqueue a t1 at 1
    run 20
    committed 2
    kill 3
    heal
    leader 2
    a is done first
    enqueue b t1 at 1
    b is done again
  )"),
            "");
}

TEST(Repeats, AnIdIsFreeAgainOnceItsWindowHasEnded) {
  EXPECT_EQ(Play(R"(
    nodes 3 window 1000
    start 1 2 3
    leader 3
    enqueue a t1 at 1
    a is done first
    dequeue b at 1
    b got t1 attempt 1
    run 1000               # the window begins with the task's end
    dequeue b at 1
    b got t1 attempt 2
    ack c t1 of b at 1
    c says ok
    kill 3
    leader 2
    enqueue d t1 at 1
    d is done again
    ack e t1 of b at 1
    e says already done
    run 1000
    ack f t1 of b at 1
    f says not found
    enqueue g t1 at 1
    g is done first
    dequeue h at 1
    h got t1 attempt 1
  )"),
            "");
}

TEST(Repeats, ANackThatWasDoneIsNotStale) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    dequeue b at 3 lease 5000
    b got t1 attempt 1
    cut 3 > 1
    nack c t1 of b at 1
    run 20
    dequeue d at 3 lease 5000
    d got t1 attempt 2
    kill 3
    heal
    leader 2
    c says already done
    ack e t1 of d at 1
    e says ok
  )"),
            "");
}

TEST(Repeats, AReleaseThatWasDoneIsNotStale) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    dequeue b at 3 wait 100 lease 5000
    b got t1 attempt 1
    cut 3 > 1
    release c t1 of b at 1
    dequeue d at 3 wait 100 lease 5000
    d got t1 attempt 1
    c is open
    kill 3
    c says already done
  )"),
            "");
}

TEST(Repeats, ADequeueInTwoLogsTakesOneTask) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 2 wait 4000
    run 20
    cut 3 > 2              # the leader's answer is lost
    enqueue b t1 at 3
    enqueue c t2 at 3
    c is done
    run 5
    kill 3
    a got t1 attempt 1
    dequeue d at 1 wait 100
    d got t2 attempt 1
  )"),
            "");
}

TEST(Repeats, ADequeueFindsItsTaskThoughItsNodeStoppedLeadingForAMoment) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    dequeue b at 3 lease 30000 request r
    b got t1 attempt 1
    dequeue c at 3 wait 4000
    cut 3 1
    cut 3 2
    cut 1 2
    enqueue d t1 at 3
    run 1
    enqueue e t1 at 3
    run 1
    enqueue f t1 at 3
    run 1
    enqueue g t1 at 3
    run 1
    dequeue h at 3 wait 1000 lease 30000 request r   # waits for a place in the log
    run 300
    heal
    leader 3
    h got t1 attempt 1
  )"),
            "");
}

TEST(Repeats, TasksKeepTheirOrderWhenANodeNoLongerLeads) {
  EXPECT_EQ(Play(R"(
    nodes 3 without preemption
    start 1 2 3
    leader 3
    run 100
    only 1-2
    enqueue a t1 at 3      # these are only in the log of node 3
    run 1
    enqueue b t2 at 3
    run 1
    enqueue c t3 at 3
    run 1
    enqueue d t4 at 3
    run 1
    enqueue e t5 at 3      # waits for a place in it
    leader 2
    heal
    a is done first
    e is done first
    dequeue f at 2
    f got t1 attempt 1
    dequeue g at 2
    g got t2 attempt 1
    dequeue h at 2
    h got t3 attempt 1
    dequeue i at 2
    i got t4 attempt 1
    dequeue j at 2
    j got t5 attempt 1
  )"),
            "");
}

TEST(Repeats, AnAnswerThatComesTwiceDoesNotTakeItsLeaseBack) {
  EXPECT_EQ(Play(R"(
    nodes 3 datagrams
    start 1 2 3
    leader 3
    enqueue a t1 at 1
    a is done
    dequeue b at 1 lease 30000
    b got t1 attempt 1
    dequeue c at 2 wait 500
    c got nothing
  )"),
            "");
}

TEST(Repeats, ALateAnswerIsTakenWhileTheNextLogDecides) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 2 wait 4000 lease 30000
    run 20
    cut 3 > 2
    enqueue b t1 at 3
    b is done
    run 5
    cut 3 > 1
    leader 2
    stall 1 300
    stall 2 300            # node 2 has the dequeue in its own log, undecided
    a is open
    heal 3 > 2
    a got t1 attempt 1 within 5
    run 500
    dequeue c at 1 wait 500
    c got nothing
  )"),
            "");
}

TEST(Repeats, ALateAnswerEndsADequeueThatWaitsAtTheNextLeader) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 2 wait 4000
    run 60                 # a quorum confirms meanwhile that node 3 leads
    cut 3 > 2
    stop 3                 # it answers that nothing came
    cut 3 > 1
    leader 2
    run 20
    a is open              # it waits at node 2 itself
    heal 3 > 2
    a got nothing within 5
    kill 3
    dequeue b at 1 wait 1000
    run 20
    enqueue c t1 at 2
    b got t1 attempt 1
  )"),
            "");
}

TEST(Repeats, ARefusalByAnEarlierLeaderIsNoAnswer) {
  EXPECT_EQ(PlayThree(R"(
    fill 1 2 3
    run 50
    cut 3 > 2
    enqueue a t1 at 2      # node 3 refuses it for want of room
    run 5
    cut 3 > 1
    leader 2
    stall 1 300
    stall 2 300            # node 2 has it in its own log, undecided
    heal 3 > 2
    run 100
    a is open
    a is done
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
