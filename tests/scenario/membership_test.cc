// Which disks count, and how a node that lacks the log gets the state. scenario.h explains the words.
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(Formation, NeedsEveryConfiguredNode) {
  EXPECT_EQ(Play(R"(
    nodes 3
    start 2 3
    no leader 500
    start 1
    leader 3
  )"),
            "");
}

TEST(Formation, ANodeAloneIsACluster) {
  EXPECT_EQ(Play(R"(
    nodes 1
    start 1
    leader 1
    enqueue a t1 at 1
    a is done
    power loss 1
    start 1
    leader 1
    dequeue b at 1
    b got t1 attempt 1
  )"),
            "");
}

TEST(Formation, AWipedNodeIsCountedInNoQuorum) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    a is done
    kill 1
    wipe 1
    start 1
    committed 1        # it learns the log ...
    not member 1
    kill 2             # ... and with another node down nothing commits
    enqueue b t2 at 3
    run 1000
    b is open
    start 2
    b is done
  )"),
            "");
}

TEST(Membership, AWipedNodeCountsAgainOnceItIsAdmitted) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    a is done
    kill 1
    wipe 1
    start 1
    committed 1
    run 100
    replace 1 at 2     # any node takes the wish to the leader
    member 1
    committed 1
    kill 2
    enqueue b t2 at 3  # nodes 1 and 3 are a majority now
    b is done
    power loss 1 3
    start 1 3          # and remember it
    leader 3
    dequeue c at 1
    c got t1 attempt 1
  )"),
            "");
}

TEST(Membership, IsNotChangedWithoutAMajorityOfTheOthers) {
  EXPECT_EQ(PlayThree(R"(
    kill 1 2
    wipe 1
    start 1
    run 300
    replace 1 at 3
    run 1000
    no leader 300      # the new disk can't help to commit its own admission
    start 2
    leader 3
    replace 1 at 3
    member 1
  )"),
            "");
}

TEST(Membership, AnAdmissionThatNobodyElseHasIsUndone) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    wipe 1
    start 1
    committed 1
    stall 2 3000       # node 2 syncs nothing
    replace 1 at 3
    run 60
    not admitted 1     # it has the entry, and knows of no commit
    kill 3
    run 100
    no leader 500      # so it promises nothing, and node 2 leads nobody
    start 3
    run 3000
    replace 1 at 3
    member 1
    enqueue a t1 at 1
    a is done
  )"),
            "");
}

TEST(Membership, TheSameNodeMayLoseItsDiskAgain) {
  EXPECT_EQ(PlayThree(R"(
    kill 2
    wipe 2
    start 2
    committed 2
    replace 2 at 1
    member 2
    kill 2
    wipe 2
    start 2
    committed 2
    not member 2
    replace 2 at 3
    member 2
    kill 1
    enqueue a t1 at 2
    a is done
  )"),
            "");
}

TEST(Membership, ANewDiskThatMissedItsAdmissionVotes) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    a is done
    kill 1
    wipe 1
    start 1
    committed 1
    run 200
    replace 1 at 3
    cut 1 3
    cut 1 2
    run 20
    kill 3
    heal
    run 200
    some leader
  )"),
            "");
}

// Only the lost disk knew that it had asked for the epoch.
TEST(Membership, ANewDiskMayUseAnEpochThatTheLostOneOnlyAskedFor) {
  EXPECT_EQ(PlayThree(R"(
    transfer a to 2 at 3
    leader 2
    transfer b to 3 at 2
    message handover 2->3
    cut 3 > 1
    cut 3 > 2
    event epoch_start
    message promise_request 3->2
    power loss 3
    wipe 3
    heal
    start 3
    committed 3
    replace 3 at 2
    member 3
    transfer c to 3 at 2
    c is done
    leader 3
  )"),
            "");
}

TEST(Membership, AnAdmissionInAnOutdatedLogHoldsUpNoElection) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    wipe 1
    start 1
    committed 1
    cut 3 > 2
    replace 1 at 3
    run 10
    kill 3             # only its log admits the new disk
    kill 1
    swap 1             # and the operator puts the old one back
    heal
    start 1
    leader 2
    enqueue a t1 at 1
    a is done
    kill 2
    start 3
    some leader within 5000
    enqueue b t2 at 1
    b is done
  )"),
            "");
}

TEST(Membership, AReplacedDiskThatComesBackDoesNotLead) {
  EXPECT_EQ(Play(R"(
    nodes 5
    start 1 2 3 4 5
    leader 5
    kill 5
    wipe 5
    start 5
    some leader
    replace 5 at 1
    member 5
    kill 1 2 3 4 5
    swap 5
    start 1 2 3 4 5
    leader 4
    committed 5
    not member 5
  )"),
            "");
}

TEST(Membership, AReplacedDiskLetsOthersLeadBeforeTheyKnowOfTheCommit) {
  EXPECT_EQ(Play(R"(
    nodes 3 sync 60
    start 1 2 3
    leader 3
    kill 3
    wipe 3
    start 3
    leader 2
    committed 3
    run 500
    replace 3 at 2
    run 10
    cut 1 > 2
    run 55
    kill 1 2 3         # the admission is in their logs, but nobody has seen it committed
    heal
    swap 3
    start 1 2 3
    leader 2 within 2000
  )"),
            "");
}

TEST(StateCopy, AFollowerWhoseEntriesAreGoneGetsTheState) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    enqueue a t1 at 3
    a is done
    committed 2
    flush 2 3
    kill 2 3
    start 2 3          # what they had in memory is gone, too
    leader 3
    start 1
    event state_installed
    committed 1
    kill 2
    enqueue b t2 at 3  # nodes 1 and 3 are a majority
    b is done
    power loss 1 3
    start 1 3
    leader 3
    dequeue c at 1
    c got t1 attempt 1
  )"),
            "");
}

TEST(StateCopy, AWipedNodeGetsTheStateAndCountsOnceItIsAdmitted) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    a is done
    committed 2
    flush 2 3
    kill 2 3
    start 2 3          # what they had in memory is gone, too
    leader 3
    kill 1
    wipe 1
    start 1
    event state_installed
    committed 1
    not member 1
    kill 2
    enqueue b t2 at 3
    run 1000
    b is open
    start 2
    b is done
    replace 1 at 3
    member 1
    kill 2
    enqueue c t3 at 3
    c is done
  )"),
            "");
}

TEST(StateCopy, ANodeWhoseLogIsTooOldDoesNotLead) {
  EXPECT_EQ(PlayThree(R"(
    kill 3
    leader 2
    enqueue a t1 at 2
    a is done
    committed 1
    flush 1 2
    kill 1 2
    start 2 3
    leader 2           # node 3 has the higher id, and would have to fetch what nobody has any more
    event state_installed
    committed 3
  )"),
            "");
}

TEST(StateCopy, AnotherNodeGivesItWhereTheLeaderIsOutOfReach) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    enqueue a t1 at 3
    a is done
    committed 2
    flush 2 3
    kill 2 3
    start 2 3          # what they had in memory is gone, too
    leader 3
    only 1-2 2-3       # node 1 hears the leader by way of node 2
    start 1
    event state_installed
    committed 1
  )"),
            "");
}

TEST(StateCopy, IsNotTriedOverALinkThatHasFailedSilently) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    enqueue a t1 at 3
    a is done
    committed 2
    flush 2 3
    kill 2 3
    start 2 3
    leader 3
    stall 3 300        # so it finds out late that its journal lacks the entries
    start 1
    run 50
    cut 1 3            # the stream stays open
    event state_installed
    never state_copy_dropped
  )"),
            "");
}

TEST(StateCopy, TheStateStepsOverDamageThatNobodyCanMend) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    committed 1
    kill 1
    damage 1           # it had flushed nothing, and must apply that entry again
    enqueue b t2 at 3
    b is done
    committed 2
    flush 2 3
    kill 2 3
    start 2 3          # what they had in memory is gone, too
    leader 3
    start 1
    event state_installed
    committed 1
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
