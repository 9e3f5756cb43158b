// A waiting dequeue gets its task in the entry that adds it, and waits without an entry. scenario.h explains the words.
#include <string>

#include "absl/strings/substitute.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

// Begins with a leader that has found nothing ready in the queue.
std::string PlayIdle(const std::string& story, const std::string& world = "") {
  return Play("nodes 3 " + world + R"(
    start 1 2 3
    leader 3
    enqueue later t0 at 3 for 60000
    dequeue first at 3
    first got nothing
    entries any
  )" + story);
}

TEST(Handoff, ATaskCostsTwoEntriesWhereverItsCallersAre) {
  constexpr char kStory[] = R"(
    dequeue a at $0 wait 4000 most 8 request r1
    run 1000
    enqueue b t1 at $1
    a got t1 attempt 1
    dequeue c at $0 wait 4000 most 7 request r2
    entries 1
    ack d t1 of a at $0
    d says ok
    entries 1
  )";
  for (const char* mode : {"", "classic"}) {
    for (const int worker : {1, 3}) {
      for (const int producer : {2, 3}) EXPECT_EQ(PlayIdle(absl::Substitute(kStory, worker, producer), mode), "");
    }
  }
}

TEST(Handoff, AnOutageCostsNeitherAnOnlyAttemptNorAShortRun) {
  constexpr char kStory[] = R"(
    dequeue a at 3 wait 4000 lease $1
    run 50
    limit g $0 at 3
    g is done
    stall 1 500
    stall 2 500
    enqueue b t1 at 3
    a got t1 attempt 1
    run 100
    nack c t1 of a at 3
    c says ok
  )";
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, "attempts 1", 400)), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, "time 200", 400)), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, "attempts 5", 200)), "");
}

// The nack shows whether the worker's lease still holds.
TEST(Handoff, ALeaseThatAnOutageHasUsedUpIsReplaced) {
  constexpr char kStory[] = R"(
    dequeue a at 3 wait 4000 lease $0
    run 50
    stall 1 100
    stall 2 100
    enqueue b t1 at 3 $1 within 4000
    run 20
    kill 1
    kill 2
    run 1000
    start 1 2
    a got t1 attempt $2
    run $3
    nack c t1 of a at 3
    c says $4
  )";
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 400, "", 1, 300, "ok")), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 1600, "", 1, 1400, "ok")), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 20000, "time 1600", 1, 1400, "ok")), "");
  // Less than half is gone, so the lease stays as it is.
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 4000, "", 1, 3500, "stale")), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 20000, "time 4000", 1, 3500, "stale")), "");
}

// The leader stays, because no node has a better disk. Its entries of that time would find the lease expired.
TEST(Handoff, AStalledDiskGivesNobodyAnOldLeaseAndCostsNoAttempt) {
  constexpr char kStory[] = R"(
    limit g attempts 2 at 3
    dequeue a at $0 wait 4000 lease 1000 request r
    run 50
    stall 1 $1
    stall 2 $1
    stall 3 $1
    enqueue b t1 at 3 within 4000
    run 1100
    enqueue c t2 at 3 for 60000 within 4000
    a got t1 attempt 1
    run 700
    nack d t1 of a at 3
    d says ok
  )";
  for (const char* mode : {"", "classic"}) {
    for (const int worker : {1, 3}) EXPECT_EQ(PlayIdle(absl::Substitute(kStory, worker, 1200), mode), "");
  }
}

TEST(Handoff, ALoneNodeWithholdsEvenALastAttempt) {
  EXPECT_EQ(Play(R"(nodes 1
    start 1
    leader 1
    enqueue b t1 at 1
    b is done
    limit g attempts 1 at 1
    g is done
    stall 1 1500
    dequeue a at 1 wait 4000 lease 1000
    a got t1 attempt 1
    run 800
    nack c t1 of a at 1
    c says ok
  )"),
            "");
}

TEST(Handoff, ASlowDiskStillDeliversAndExpiresLeases) {
  EXPECT_EQ(Play(R"(nodes 1 sync 600
    start 1
    run 5000
    leader 1
    enqueue b t1 at 1 within 4000
    b is done
    dequeue a at 1 wait 4000 lease 1000
    a got t1 attempt 1
    run 4000
    dequeue c at 1 wait 4000 lease 9000
    c got t1 attempt 2
  )"),
            "");
}

TEST(Handoff, OneOldLeaseRenewsTheWholeDequeueWhereverItsWorkerIs) {
  constexpr char kStory[] = R"(
    dequeue a at $0 wait 4000 lease 20000 most 2
    run 50
    stall 2 100
    cut 3 > 1
    enqueue b t1 at 3 time 1600 within 4000
    enqueue c t2 at 3 within 4000
    run 20
    kill 2
    run 1000
    heal
    start 2
    a is done
    run 1400
    nack d t1 of a at 3
    d says ok
    run 18000
    nack e t2 of a at 3
    e says ok
  )";
  for (const int worker : {1, 3}) EXPECT_EQ(PlayIdle(absl::Substitute(kStory, worker)), "");
}

TEST(Handoff, AStoppingNodeDoesNotCallTheQueueEmptyAfterAnOutage) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000 lease 1600
    run 50
    stall 1 100
    stall 2 100
    enqueue b t1 at 3 within 4000
    run 20
    kill 1
    kill 2
    run 1000
    stop 3
    start 1 2
    a is unknown
  )"),
            "");
}

TEST(Handoff, ARepeatThatAnOutageHasHeldUpStillGetsItsLease) {
  EXPECT_EQ(PlayIdle(R"(
    enqueue b t1 at 3
    b is done
    dequeue a at 3 lease 400 request r
    a got t1 attempt 1
    stall 1 100
    stall 2 100
    dequeue again at 3 wait 4000 lease 400 request r
    run 20
    kill 1
    kill 2
    run 1000
    start 1 2
    again got t1 attempt 1
  )"),
            "");
}

TEST(Handoff, AnOutageStartsNoTaskAfterItsTtl) {
  constexpr char kStory[] = R"(
    limit g ttl $0 at 3
    dequeue a at 3 wait 2000 lease 1000
    run 50
    stall 1 500
    stall 2 500
    enqueue b t1 at 3 ttl $1
    a got $2
  )";
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 400, 0, "nothing")), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 0, 400, "nothing")), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, 0, 1000, "t1 attempt 1")), "");
}

TEST(Handoff, ATaskWithAShortLimitIsNotTakenInPlaceOfAnother) {
  constexpr char kStory[] = R"(
    dequeue a at 3 wait 4000 lease 1000
    run 5
    enqueue b t1 at 3 $0
    enqueue c t2 at 3
    a got t1 attempt 1
    entries $1
  )";
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, "time 200", 2)), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, "time 300 ttl 999", 2)), "");
  EXPECT_EQ(PlayIdle(absl::Substitute(kStory, "time 300 ttl 1000", 1)), "");
}

TEST(Handoff, ATaskThatCreatesItsQueueIsLeasedOnceTheSettingsAreKnown) {
  EXPECT_EQ(PlayThree(R"(
    dequeue a at 3 wait 4000
    entries any
    enqueue b t1 at 3
    a got t1 attempt 1
    entries 2
  )"),
            "");
}

TEST(Handoff, ForgettingATaskWaitsForAnotherEntryButADelayDoesNot) {
  const std::string acked = R"(
    dequeue a at 3 wait 4000
    enqueue b t1 at 3
    a got t1 attempt 1
    ack c t1 of a at 3
    c says ok
  )";
  constexpr char kWorld[] = "window 60 relaxed 40";
  EXPECT_EQ(PlayIdle(acked + "run 120\n entries 2\n entries 1", kWorld), "");
  EXPECT_EQ(PlayIdle(acked + "run 70\n enqueue d t1 at 3\n d is done first\n run 400\n entries 3", kWorld), "");
  EXPECT_EQ(PlayIdle(acked + R"(
    enqueue d t2 at 3 for 90
    dequeue e at 3 wait 4000
    e got t2 attempt 1 within 100
  )",
                     kWorld),
            "");
}

TEST(Handoff, PollingAnIdleQueueCostsNoEntry) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 1 wait 1000 request r1
    dequeue b at 3 request r2
    a got nothing
    b got nothing
    entries 0
  )"),
            "");
}

TEST(Handoff, ABatchGoesToTheOldestDequeues) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000
    dequeue b at 3 wait 4000
    dequeue c at 3 wait 4000
    run 5
    enqueue d t1,t2 at 1
    a got t1 attempt 1
    b got t2 attempt 1
    entries 1
    c is open
  )"),
            "");
}

TEST(Handoff, ALargeDequeueInProgressDoesNotCoverLaterTasks) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000 most 8
    dequeue b at 3 wait 4000 most 8
    jam 3 20
    enqueue c t1 at 3
    run 5
    enqueue d t2 at 3
    a got t1 attempt 1
    b got t2 attempt 1
    entries 2
  )"),
            "");
}

TEST(Handoff, TheHighestPriorityOfAnEntryGoesFirst) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000
    run 5
    enqueue b t1 at 3
    enqueue c t2 at 3 priority 5
    a got t2 attempt 1
    entries 1
  )"),
            "");
}

TEST(Handoff, ADequeueThatFindsNothingKeepsItsPlace) {
  EXPECT_EQ(PlayIdle(R"(
    enqueue a t1 at 3 group x
    pause p group x at 3
    p is done
    dequeue b at 3 wait 4000
    dequeue c at 3 wait 4000
    entries any
    enqueue d t1 at 3 group x
    d is done again
    enqueue e t2 at 3 group x
    e is done
    enqueue f t3 at 3 for 500
    entries 3
    enqueue g t4 at 3 group y
    b got t4 attempt 1
    entries 1
    c is open
    c got t3 attempt 1
  )"),
            "");
}

TEST(Handoff, TheTaskOfACancelledCallerGoesToTheNext) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000 lease 30000
    dequeue b at 3 wait 4000
    jam 3 20
    enqueue c t1 at 3
    run 5
    cancel a
    b got t1 attempt 1 within 50
  )"),
            "");
}

TEST(Handoff, ARepeatGetsItsLeaseAtOnceAndIsFreeAfterTheAck) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 1 wait 4000 request r
    enqueue b t1 at 3
    a got t1 attempt 1
    dequeue c at 2 wait 4000 request r
    c got t1 attempt 1 within 5
    ack d t1 of c at 3
    entries any
    dequeue e at 2 request r
    e got nothing
    entries 0
  )"),
            "");
}

TEST(Handoff, ARepeatGetsALeaseThatIsNotAppliedYet) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000 request r
    jam 3 20
    enqueue b t1 at 3
    run 5
    dequeue c at 2 wait 4000 request r
    c got t1 attempt 1 within 30
  )"),
            "");
}

TEST(Handoff, ARepeatGetsALeaseThatTheNextLeaderHasNotAppliedYet) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000 lease 30000 request r
    jam 2 300
    enqueue b t1 at 3
    a got t1 attempt 1
    kill 3
    leader 2
    dequeue c at 2 wait 4000
    dequeue d at 2 wait 4000 request r
    d got t1 attempt 1 within 400
  )"),
            "");
}

TEST(Handoff, ARepeatGetsALeaseFromBeforeARestart) {
  EXPECT_EQ(PlayIdle(R"(
    dequeue a at 3 wait 4000 lease 30000 request r
    enqueue b t1 at 3
    a got t1 attempt 1
    run 50
    flush 1 2 3
    run 50
    kill 1 2 3
    start 1 2 3
    leader 3
    dequeue c at 3
    c got nothing
    dequeue d at 3 wait 4000 request r
    d got t1 attempt 1 within 5
  )"),
            "");
}

TEST(Handoff, ADequeueSharesTheEntryThatFreesItsTask) {
  EXPECT_EQ(PlayIdle(R"(
    enqueue a t1 at 3 group x
    pause p group x at 3
    p is done
    dequeue b at 3
    entries any
    resume c group x at 3
    dequeue d at 3 wait 4000 request r
    d got t1 attempt 1
    entries 1
  )"),
            "");
}

TEST(Handoff, ALateDequeueFollowsAnEnqueueThatIsNotAppliedYet) {
  EXPECT_EQ(PlayIdle(R"(
    jam 3 200
    enqueue a t1 at 3
    run 5
    dequeue b at 3 wait 4000
    entries 2
    b got t1 attempt 1
  )"),
            "");
}

TEST(Handoff, ADequeueWithoutAWaitGetsATaskThatHasJustBecomeDue) {
  EXPECT_EQ(PlayIdle(R"(
    enqueue a t1 at 3 for 20
    a is done
    stall 1 40
    stall 2 40
    run 21
    dequeue b at 3 request r
    b got t1 attempt 1
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
