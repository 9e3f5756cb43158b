// Rule 20: adding and removing voters. scenario.h explains the words.
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

std::string IdsUpTo(int last) { return last == 1 ? "1" : absl::StrCat(IdsUpTo(last - 1), " ", last); }

// The start of a story: the founders are the voters, the highest of them leads, and the other nodes are joining.
std::string Founded(int founders, int nodes, const std::string& options = "without preemption") {
  constexpr char kStart[] = R"(
    nodes $0 $1
    list $2 at $2
    start $2
    leader $3
    run 100
    kill $2
    list $4 at $2
    start $4
    leader $3
    run 300
  )";
  return absl::Substitute(kStart, nodes, options, IdsUpTo(founders), founders, IdsUpTo(nodes));
}

void Holds(const std::string& story) { EXPECT_EQ(Play(story), ""); }

void HoldsUnless(PlantedBug bug, const std::string& story) {
  Holds(story);
  EXPECT_NE(Play(story, bug), "") << "the story misses its planted bug";
}

TEST(Voters, OneNodeGrowsToThreeAndLeavesItsTasksToTheOthers) {
  Holds(Founded(1, 3, "classic") + R"(
    enqueue a t1 at 2
    a is done                  # a joining node passes calls on
    not member 2
    add h 2 at 1
    add i 3 at 1               # waits for the first
    h answers admitted
    i answers admitted
    run 300
    remove h 1 at 1
    h answers admitted
    kill 1
    dequeue b at 2
    b got t1 attempt 1
  )");
}

TEST(Voters, ANodeStartsWithoutItsLastLeaderInItsList) {
  Holds(Founded(3, 3) + R"(
    kill 1 3
    list 1 2 at 1
    start 1
    leader 2
    enqueue a t1 at 1
    a is done
  )");
}

TEST(Voters, AVoterThatAnotherDoesNotListHoldsUpNoWrites) {
  Holds(Founded(3, 5, "without preemption classic") + R"(
    add h 4 at 3
    add i 5 at 3
    h answers admitted
    i answers admitted
    kill 1
    list 1 2 3 at 1
    start 1
    run 300
    kill 2 5                   # the leader has a quorum, but node 4 can't reach one
    run 300
    enqueue a t1 at 4
    run 20
    enqueue b t2 at 3
    b is done
    a is done
  )");
}

TEST(Voters, OfTwoRivalChangesOnlyOneCounts) {
  HoldsUnless(PlantedBug::kConfigCountsAtOnce, Founded(3, 5) + R"(
    add h 4 at 3
    h answers admitted
    run 100
    cut 3 1
    cut 3 2
    cut 3 4
    add i 5 at 3
    run 5
    only 3-5 1-2 1-4 2-4       # nodes 3 and 5 have the addition
    leader 4
    remove h 3 at 4
    h answers admitted
    enqueue a t1 at 4
    a is done
    voters 1 2 3 4 at 3 5
    kill 3 4
    heal
    start 3
    event prepared_aborted
    voters 1 2 4 at 1 2 3 5
    dequeue b at 5
    b got t1 attempt 1
  )");
}

TEST(Voters, ANodeThatSleptThroughTwoAdditionsNeedsThreePromises) {
  HoldsUnless(PlantedBug::kNomineeKeepsQuorum, Founded(3, 5) + R"(
    kill 2
    add h 4 at 3
    h answers admitted
    add h 5 at 3
    h answers admitted
    committed 1
    kill 1
    enqueue a t1 at 3
    a is done                  # on nodes 3, 4 and 5
    kill 3 4 5
    start 1 2
    no leader 1000
    start 4
    dequeue b at 2
    b got t1 attempt 1
  )");
}

TEST(Voters, TheRemovedNodeTellsTheOthersThatItsRemovalIsCommitted) {
  HoldsUnless(PlantedBug::kHeartbeatLacksVoters, Founded(3, 4, "sync 5 without preemption") + R"(
    add h 4 at 3
    h answers admitted
    run 100
    remove h 4 at 3
    run 2
    cut 3 > 1
    cut 3 > 2
    voters 1 2 3 at 4
    voters 1 2 3 4 at 1 2
    kill 3
    leader 2
    enqueue a t1 at 1
    a is done
  )");
}

TEST(Voters, ANodeIsNotRemovedWhileItMayHaveTheOnlyGoodCopy) {
  HoldsUnless(PlantedBug::kCutBelowConfig, Founded(3, 3) + R"(
    cut 3 > 1
    enqueue a t1 at 3
    a is done                  # on nodes 2 and 3
    remove h 2 at 3
    run 10
    kill 1 3
    damage 3 back 1
    heal
    start 1 3
    some leader
    dequeue b at 1
    b got t1 attempt 1
    voters 1 3 at 1 2 3
  )");
}

TEST(Voters, ACommittedChangeIsNeverCutOff) {
  HoldsUnless(PlantedBug::kCutBelowConfig, Founded(3, 3) + R"(
    remove h 2 at 3
    h answers admitted
    kill 1 2 3
    damage 1
    damage 3
    start 1 3
    no leader 1000             # all voters have promised, and none can read it
    never damaged_entry_cut
  )");
}

TEST(Voters, AnIdThatIsUsedAgainGivesItsOldDiskNoVote) {
  HoldsUnless(PlantedBug::kIdsWithoutDisks, Founded(3, 3, "readmit datagrams") + R"(
    cut 3 > 1                  # the old disk never hears of its removal
    cut 2 > 1
    remove h 1 at 3
    h answers admitted
    kill 1
    wipe 1
    heal
    start 1
    run 500
    never replace_member       # only voters are admitted again
    not member 1
    add h 1 at 3
    h answers admitted
    kill 1 2
    swap 1
    start 1
    enqueue a t1 at 3
    run 500
    no leader 500
    a is open
    start 2
    a is done
  )");
}

TEST(Voters, TheRemovedHighestIdReturnsAndDoesNotLead) {
  HoldsUnless(PlantedBug::kNonVoterGetsPromises, Founded(5, 5, "") + R"(
    kill 5
    leader 4
    remove h 5 at 1
    h answers admitted
    kill 4
    start 5
    leader 3
    voters 1 2 3 4 at 5
    kill 3
    start 3
    leader 3
    enqueue a t1 at 5
    a is done
    run 1000
    leader 3 within 0
  )");
}

TEST(Voters, AJoiningNodeMakesNoQuorumAndIsNotMissed) {
  Holds(Founded(3, 5) + R"(
    kill 1 2
    enqueue a t1 at 3
    run 1000
    a is open
    kill 4 5
    start 1
    a is done
  )");
}

TEST(Voters, TheOldVotersFinishAnAdditionWhoseLeaderDied) {
  Holds(Founded(3, 4, "sync 5 without preemption") + R"(
    add h 4 at 3
    run 2
    kill 3
    not member 4
    leader 2
    member 4
    enqueue a t1 at 4
    a is done
  )");
}

TEST(Voters, ALeaderHandsOverBeforeItIsRemoved) {
  Holds(Founded(3, 3, "") + R"(
    remove h 3 at 3
    enqueue a t1 at 3
    h answers admitted
    a is done
    event handover_sent
    remove h 2 at 2
    h answers admitted
    never leader_timeout
    kill 2 3
    dequeue b at 1
    b got t1 attempt 1
  )");
}

TEST(Voters, ANodeThatIsElectedWhileItsRemovalIsInDoubtCommitsItAndStepsDown) {
  Holds(Founded(5, 5, "sync 5") + R"(
    remove h 4 at 5
    run 2
    kill 5
    voters 1 2 3 5 at 4
    event leader_stepped_down
    leader 3
    enqueue a t1 at 4
    a is done
  )");
}

TEST(Voters, ANodeThatReachesNoQuorumOfTheNewVotersLetsAnotherLead) {
  Holds(Founded(3, 4, "sync 5 without preemption") + R"(
    kill 2
    list 1 2 3 at 2
    cut 1 > 3
    add h 4 at 3
    run 20
    kill 1 3
    start 1 2                  # only node 1 reaches node 4
    message sync 2->1
    leader 1
    member 4
    enqueue a t1 at 1
    a is done
  )");
}

TEST(Voters, AnEmptyFolderAtOneOfTwoVotersDoesNotLockItsDiskOut) {
  Holds(Founded(1, 2, "readmit without preemption") + R"(
    add h 2 at 1
    h answers admitted
    transfer e to 2 at 1
    e is done
    kill 1
    wipe 1
    start 1
    run 500
    kill 1
    swap 1
    start 1
    enqueue a t1 at 2
    a is done
  )");
}

// The entry's sync and the decision's each take 5 ms, so these crashes come before, between and after them.
TEST(Voters, ASingleNodeCanCrashAtAnyMomentWhileItAddsASecond) {
  for (const char* crash : {"kill", "power loss", "tear"}) {
    for (const char* victims : {"1", "2", "1 2"}) {
      for (int after_ms = 0; after_ms <= 22; ++after_ms) {
        SCOPED_TRACE(absl::StrCat(crash, " ", victims, " after ", after_ms));
        constexpr char kStory[] = R"(
          enqueue a t1 at 1
          a is done
          add h 2 at 1
          run $0
          $1 $2
          start $2
          run 1000
          add i 2 at 2
          voters 1 2 at 1 2
          dequeue b at 2
          b got t1 attempt 1
        )";
        ASSERT_EQ(Play(Founded(1, 2, "sync 5") + absl::Substitute(kStory, after_ms, crash, victims)), "");
      }
    }
  }
}

TEST(Voters, ALeaderTellsNobodyOfAChangeBeforeItsDecisionIsSynced) {
  Holds(Founded(1, 2) + R"(
    stall 2 10
    add h 2 at 1
    run 5                      # node 1 has synced the entry
    stall 1 60
    run 50
    unsynced 2 at most 0
    never configuration_committed
    h answers admitted
  )");
}

TEST(UnreadableChange, ASingleNodeCutsItOffWithoutTheNewcomer) {
  Holds(Founded(1, 2) + R"(
    enqueue a t1 at 1
    a is done
    stall 2 50
    add h 2 at 1
    run 5
    kill 1 2
    damage 1
    start 1
    event prepared_aborted
    dequeue b at 1
    b got t1 attempt 1
    start 2
    committed 2
    voters 1 at 1 2
  )");
}

TEST(UnreadableChange, ANomineeWaitsForAVoterThatCanReadIt) {
  Holds(Founded(3, 4) + R"(
    cut 1 > 3
    cut 2 > 3
    add h 4 at 3
    run 5
    kill 1 2 3 4
    heal
    damage 1
    damage 2
    start 1 2
    no leader 1000
    start 3
    voters 1 2 3 4 at 1 2 3
    enqueue a t1 at 1
    a is done
    never damaged_entry_cut
  )");
}

TEST(UnreadableChange, ItIsCutOffIfNoOldVoterCanReadIt) {
  Holds(Founded(3, 4) + R"(
    add h 4 at 3
    h answers admitted
    remove h 4 at 3
    h answers admitted
    run 100
    stall 1 50
    stall 2 50
    stall 3 50
    add h 4 at 3
    run 5
    tear 1 2 3
    start 1 2 3
    event damaged_entry_cut
    enqueue a t1 at 4
    a is done
    committed 4
    voters 1 2 3 at 1 2 3 4
  )");
}

TEST(RefusedChange, RepeatsAndValidationsChangeNothing) {
  Holds(Founded(1, 2) + R"(
    validate h 2 at 2
    h answers possible
    add h 1 at 1
    h answers already_member
    remove h 2 at 1
    h answers not_member
    remove h 1 at 1
    h answers last_voter
    never add_member
    never remove_member
  )");
}

TEST(RefusedChange, ANewcomerMustBeListedAndRunning) {
  Holds(Founded(3, 4) + R"(
    add h 5 at 3
    h answers no_such_node
    kill 1
    list 1 2 3 at 1
    start 1
    run 300
    add h 4 at 3
    h answers not_listed 1
    kill 4
    run 300
    add h 4 at 3
    h answers not_reachable
    never add_member
  )");
}

TEST(RefusedChange, ANewcomerMustHaveCaughtUp) {
  Holds(Founded(3, 4, "lag 0") + R"(
    stall 4 200
    enqueue a t1 at 3
    a is done
    add h 4 at 3
    h answers not_ready
    run 300
    add h 4 at 3
    h answers admitted
  )");
}

TEST(RefusedChange, AWipedVoterIsNotAdded) {
  Holds(Founded(3, 3) + R"(
    kill 1
    wipe 1
    start 1
    run 300
    add h 1 at 3
    h answers wiped
    remove h 2 at 3
    h answers no_majority 1
  )");
}

TEST(RefusedChange, TheDeadNodeMustGoFirst) {
  Holds(Founded(3, 3) + R"(
    kill 1
    run 300
    remove h 2 at 3
    h answers no_majority 1
    remove h 1 at 3
    h answers admitted
    remove h 2 at 3
    h answers admitted
  )");
}

TEST(RefusedChange, ALeaderStaysIfNobodyCanTakeOver) {
  Holds(Founded(3, 3) + R"(
    fill 1 2
    run 100
    remove h 3 at 1
    h answers no_successor
    never remove_member
  )");
}

TEST(Growing, AVoterThatWasNeverHeardIsNoObstacle) {
  Holds(Founded(3, 4) + R"(
    kill 1 2 3
    start 2 3
    leader 3
    run 300
    add h 4 at 3
    h answers admitted
  )");
}

TEST(Formation, NeedsAnOddNumberOfNodes) {
  Holds(R"(
    nodes 4
    start 1 2 3 4
    event formation_waits
    run 1000
    never cluster_formed
  )");
}

TEST(Formation, NeedsEqualLists) {
  Holds(R"(
    nodes 5
    list 1 2 3 at 2 3
    start 1 2 3
    event formation_waits
    run 1000
    never cluster_formed
    kill 1
    list 1 2 3 at 1
    start 1
    leader 3
  )");
}

}  // namespace
}  // namespace fila::sim
