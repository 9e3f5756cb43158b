// What real disks and clocks do to the protocol. scenario.h explains the words.
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(Durability, NothingIsAcknowledgedBeforeAMajorityHasSynced) {
  EXPECT_EQ(PlayThree(R"(
    stall 1 400
    stall 2 400
    enqueue a t1 at 3
    run 100
    a is open
    power loss 1 2 3
    run 500            # until the disks are quick again
    start 1 2 3
    leader 3
    enqueue b t1 at 1
    b is done
  )"),
            "");
}

TEST(Durability, AReceiptCountsOnlyNodesThatHaveTheTask) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    enqueue a t1 at 2
    a is on 2 disks
  )"),
            "");
}

TEST(Damage, AFollowersEntryComesFromAPeer) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    committed 1
    kill 1
    damage 1
    start 1
    committed 1
    kill 3
    leader 2
    dequeue b at 1
    b got t1 attempt 1
  )"),
            "");
}

TEST(Damage, ANomineesEntryComesFromAPromiser) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    kill 1 2 3
    damage 2
    start 1 2
    leader 2
    dequeue b at 1
    b got t1 attempt 1
  )"),
            "");
}

TEST(Damage, ALeadersCommittedEntryComesFromAFollower) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    enqueue a t1 at 3
    a is done
    enqueue b t2 at 3
    b is done
    enqueue c t3 at 3
    c is done
    committed 2
    kill 2 3
    damage 3 back 2    # below the commit index, so the election does not fetch it
    start 2 3
    leader 3
    event entry_repaired
    start 1
    committed 1
    never state_installed
  )"),
            "");
}

TEST(Disk, ANewLeaderNeverGivesOutTheLogThatItDiscarded) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    cut 3 1
    cut 3 2
    enqueue b t2 at 3  # only node 3 has this entry
    run 5
    kill 3
    heal
    leader 2           # and begins its epoch with another entry in its place
    kill 1 2
    start 1 3
    leader 3           # with node 1's log, which its journal's readers do not see yet
    committed 1
    enqueue c t3 at 1
    c is done
    committed 1
  )"),
            "");
}

TEST(Disk, AfterAPowerFailureThatToreTheSameEntryEverywhereSomebodyLeads) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    committed 1
    run 100
    stall 1 100
    stall 2 100
    stall 3 100
    enqueue b t2 at 3
    run 10
    b is open
    tear 1 2 3
    run 200
    start 1 2 3
    some leader
    dequeue c at 1
    c got t1 attempt 1
  )"),
            "");
}

TEST(Disk, ALeaderWhoseDiskHangsIsReplaced) {
  EXPECT_EQ(PlayThree(R"(
    run 300
    stall 3 60000
    enqueue a t1 at 1 within 9000
    leader 2 within 1200
    a is done
    run 2000
    leader 2           # node 3 does not ask to lead before its disk works
  )"),
            "");
}

// As when a full disk stops its store.
TEST(Disk, ALeaderThatAppliesNothingIsReplaced) {
  EXPECT_EQ(PlayThree(R"(
    run 300
    jam 3 60000
    enqueue a t1 at 1 within 9000
    leader 2 within 6000
    a is done
    run 2000
    leader 2           # node 3 does not ask to lead before it applies again
  )"),
            "");
}

TEST(Disk, AHungDiskDoesNotHoldUpATransfer) {
  EXPECT_EQ(PlayThree(R"(
    run 300
    stall 3 60000
    enqueue a t1 at 1
    run 10
    transfer b to 1 at 2
    b is done
    leader 1
  )"),
            "");
}

TEST(Disk, ALeaderWhoseDiskHangsDoesNotKeepTheOthersFromCatchingUp) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    enqueue a t1 at 3
    a is done
    committed 2
    kill 2 3
    start 2 3          # what they had in memory is gone, so node 1 needs what a disk has
    leader 3
    stall 3 60000
    start 1
    enqueue b t2 at 2 within 9000
    b is done
    leader 2
  )"),
            "");
}

TEST(Disk, ALeaderKeepsTheLeadWhereAllDisksHang) {
  EXPECT_EQ(PlayThree(R"(
    stall 1 3000
    stall 2 3000
    stall 3 3000
    enqueue a t1 at 1 within 9000
    a is done
    leader 3
    leaders 1
  )"),
            "");
}

TEST(Disk, SlowSyncsDoNotKeepANextLeaderFromBeingElected) {
  EXPECT_EQ(Play(R"(
    nodes 3 sync 120   # three times as long as an election's timeout
    start 1 2 3
    some leader
    run 2000
    leader 3
    kill 3
    leader 2 within 1500
    enqueue a t1 at 1
    a is done
  )"),
            "");
}

// Seed 496430. The new leader can read nothing for the others until its own ADOPT record is synced.
TEST(Disk, FollowersWaitWhileTheNewLeaderSyncsItsLog) {
  EXPECT_EQ(Play(R"(
    nodes 3 sync 150
    start 1 2 3
    run 3000
    leader 3
    enqueue a t1 at 3
    a is done
    kill 1 2 3
    start 1 2 3        # what they had in memory is gone
    leader 3 within 1000
  )"),
            "");
}

TEST(Disk, ANewLeaderGivesUpIfItsDiskHangsBeforeItHasSyncedItsLog) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    event epoch_adopted
    kill 1 2 3
    start 1 2 3        # what they had in memory is gone
    event epoch_adopted
    stall 3 60000
    leader 2 within 1500
  )"),
            "");
}

TEST(Disk, ANewLeaderGivesUpIfItsDiskHangsWhileItReadsForTheOthers) {
  EXPECT_EQ(Play(R"(
    nodes 3 with slow reads
    start 1 2 3
    leader 3
    enqueue a t1 at 3
    a is done
    event epoch_adopted
    kill 1 2 3
    start 1 2 3
    event epoch_adopted
    run 5
    stall 3 60000
    leader 2 within 2500
  )"),
            "");
}

// Seed 575253. Otherwise each commit waits for reads, and under load the cluster never gets quick again.
TEST(Disk, ALeaderKeepsUncommittedEntriesInMemory) {
  EXPECT_EQ(Play(R"(
    nodes 3 with slow reads
    start 1 2 3
    leader 3
    run 500
    stall 1 40
    stall 2 40
    enqueue a t1 at 3 mib 25   # more than a node keeps of its log
    a is done within 90        # a read takes 100
  )"),
            "");
}

TEST(Disk, SlowReadsDoNotKeepAFollowerFromCatchingUp) {
  EXPECT_EQ(Play(R"(
    nodes 3 with slow reads
    start 1 2 3
    leader 3
    kill 1
    enqueue a t1 at 3
    a is done
    committed 2
    kill 2 3
    start 2 3          # what they had in memory is gone
    leader 3
    start 1
    committed 1
  )"),
            "");
}

// Otherwise a follower whose disk hangs for a minute takes gigabytes into its memory.
TEST(Disk, AFollowerWithAHungDiskGetsNoMoreThanTheWindow) {
  std::string story = "stall 1 20000\n";
  for (int i = 0; i < 12; ++i) {
    absl::StrAppend(&story, "enqueue a", i, " t", i, " at 3 mib 8\na", i, " is done\nrun 600\n");
  }
  EXPECT_EQ(PlayThree(story + "unsynced 1 at most 3\nrun 20000\ncommitted 1"), "");
}

TEST(Disk, CatchingUpIsNoFasterThanTheDisk) {
  EXPECT_EQ(Play(R"(
    nodes 3 singly
    start 1 2 3
    leader 3
    only 2-3
    enqueue a t1 at 3
    a is done
    enqueue b t2 at 3
    b is done
    enqueue c t3 at 3
    c is done
    enqueue d t4 at 3
    d is done
    stall 1 500
    heal
    run 400
    unsynced 1 at most 2
    committed 1
  )"),
            "");
}

TEST(ClusterTime, ALeaseSurvivesAFailoverToANodeWhoseClockIsAnHourOff) {
  EXPECT_EQ(PlayThree(R"(
    jump 2 3600000
    enqueue a t1 at 1
    dequeue b at 1 lease 2000
    b got t1 attempt 1
    kill 3
    leader 2
    run 500            # by its wall clock the lease ended long ago
    dequeue c at 1 wait 100
    c got nothing
    ack d t1 of b at 1
    d says ok
  )"),
            "");
  EXPECT_EQ(PlayThree(R"(
    jump 2 -3600000
    enqueue a t1 at 1
    dequeue b at 1 lease 1000
    b got t1 attempt 1
    kill 3
    leader 2
    dequeue c at 1 wait 2000   # and by a clock that is behind it would last an hour longer
    c got t1 attempt 2
  )"),
            "");
}

TEST(ClusterTime, ANodeThatHeardNoLeaderYetLeadsByTheTimeThatAnotherKnows) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    a is done
    dequeue b at 1 lease 60000
    b got t1 attempt 1
    kill 3
    leader 2
    jump 3 3600000
    kill 2
    start 3
    some leader
    run 500
    dequeue c at 1 wait 1000
    c got nothing
  )"),
            "");
}

TEST(ClusterTime, OfAClusterThatStartsIsNotThatOfTheClockThatIsAhead) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 1
    dequeue b at 1 lease 60000
    b got t1 attempt 1
    power loss 1 2 3
    jump 3 3600000
    start 1 2 3
    leader 3
    run 500
    dequeue c at 1 wait 1000
    c got nothing
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
