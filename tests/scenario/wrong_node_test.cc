// An operator gets one node wrong (rule 21), repeats a request, or introduces a node (rule 22).
// scenario.h explains the words.
#include <string>

#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

void HoldsWithout(PlantedBug bug, const std::string& story) {
  EXPECT_EQ(Play(story), "");
  EXPECT_NE(Play(story, bug), "") << "the story also holds with the bug";
}

// Node 1 of three has a new disk, on which it has formed a cluster of its own.
constexpr char kReinstalled[] = R"(
  nodes 3
  start 1 2 3
  leader 3
  enqueue a t1 at 3
  a is done
  kill 1
  wipe 1
  alone 1 with a task
)";

// Node 1 has grown to three nodes. There is a copy of its disk from before.
constexpr char kGrown[] = R"(
  nodes 3 without preemption
  list 1 at 1
  start 1
  leader 1
  enqueue a t1 at 1
  a is done
  copy 1
  kill 1
  list 1 2 3 at 1
  start 1 2 3
  ready 2
  ready 3
  add h 2 at 1
  h answers admitted
  add h 3 at 1
  h answers admitted
  voters 1 2 3 at 1 2 3
  run 5
  kill 1
  revert 1
  leader 3
)";

// What the status of a node advises when it is set aside. Afterwards, the cluster needs node 1 to deliver t1.
constexpr char kRepair[] = R"(
  run 200
  admit r 1 at 2
  r answers set_aside
  kill 1
  wipe 1
  start 1
  run 200
  admit r 1 at 2
  r answers admitted
  member 1
  kill 3
  dequeue z at 1
  z got t1 attempt 1
)";

TEST(WrongNode, AReinstalledNodeIsSetAsideUntilItsDiskIsEmptied) {
  HoldsWithout(PlantedBug::kOtherClusterIgnored, std::string(kReinstalled) + R"(
    start 1
    aside 1
  )" + kRepair);
}

TEST(WrongNode, AReinstalledNodeStaysSetAsideWhileTheOthersAreDown) {
  HoldsWithout(PlantedBug::kOtherClusterIgnored, std::string(kReinstalled) + R"(
    start 1
    aside 1
    run 5
    kill 2 3
    run 500
    kill 1
    start 1
    run 500
    aside 1 within 0
  )");
}

TEST(WrongNode, AnImageWhoseEpochHasPassedTheClustersErasesNothing) {
  HoldsWithout(PlantedBug::kOtherHistoryCounts, std::string(kGrown) + R"(
    enqueue b t2 at 3
    b is done
    kill 2 3           # neither disk says that t2 is committed
    alone 1 with a task
    alone 1
    alone 1
    alone 1
    alone 1
    start 1 3
    no leader 1000
    aside 1
    start 2
    leader 3
  )" + kRepair + R"(
    dequeue y at 1
    y got t2 attempt 1
  )");
}

// Only node 4 hears of the image's epoch. It has no vote, so it can't lead the others past that epoch.
TEST(WrongNode, ARepairedNodeIsFollowedInAnEpochThatItsImageHadPassed) {
  EXPECT_EQ(Play(R"(
    nodes 4 without preemption
    list 1 at 1
    start 1
    leader 1
    run 50
    copy 1
    kill 1
    list 1 2 3 4 at 1
    start 1 2 3 4
    ready 2
    ready 3
    add h 2 at 1
    h answers admitted
    add h 3 at 1
    h answers admitted
    voters 1 2 3 at 1 2 3 4
    run 5
    kill 1 2 3
    revert 1
    alone 1 with a task
    alone 1
    alone 1
    alone 1
    alone 1
    start 1
    aside 1
    run 200
    kill 1
    wipe 1
    start 1 2 3
    some leader
    ready 1
    admit r 1 at 2
    r answers admitted
    member 1
    transfer e to 1 at 2
    leader 1
    enqueue b t1 at 4
    b is done
  )"),
            "");
}

TEST(WrongNode, AnImageThatNeverLedAloneOnlyNeedsToBeAdmitted) {
  EXPECT_EQ(Play(std::string(kGrown) + R"(
    start 1
    event old_copy
    ready 1
    admit r 1 at 2
    r answers admitted
    member 1
    kill 3
    dequeue z at 1
    z got t1 attempt 1
  )"),
            "");
}

TEST(WrongNode, ATwinNeitherDisplacesAVoterNorStopsIt) {
  for (const std::string twin : {"twin 1", "twin 1 from the copy"}) {
    EXPECT_EQ(PlayThree(R"(
      run 50
      copy 1
      enqueue a t1 at 3
      a is done
      run 1100
      kill 1 2
    )" + twin + R"(
      run 200            # it gets the stream to node 3
      enqueue b t2 at 3
      run 500
      b is open
      start 1
      b is done within 1000
    )"),
              "")
        << twin;
  }
}

TEST(WrongNode, ACloneDoesNotMakeItsOriginalLookLikeAnOlderCopy) {
  for (const std::string load : {"", "enqueue a t1 at 3\n"}) {
    EXPECT_EQ(PlayThree("run 50\ncopy 1\n" + load + R"(
      run 1100
      cut 1 2
      twin 1 from the copy
      run 500            # it gets the stream to node 2
      kill 4
      heal
      run 500
      member 1 within 0
    )"),
              "")
        << load;
  }
}

TEST(WrongNode, ARestoreWaitsForTheSurvivorOfTheLostCluster) {
  HoldsWithout(PlantedBug::kRestoreJoinsAnyCluster, R"(
    nodes 3 restore
    survivor 3
    start 1 2 3
    no leader 1000
    kill 3
    wipe 3
    start 3
    leader 3
  )");
}

TEST(WrongNode, ASoleVoterGoesOnWithoutANewcomerThatIsLostWhileItIsAdded) {
  EXPECT_EQ(Play(R"(
    nodes 2
    list 1 at 1
    start 1
    leader 1
    kill 1
    list 1 2 at 1
    start 1 2
    ready 2
    run 200
    stall 2 1000
    add h 2 at 1
    event add_member
    kill 2
    wipe 2
    enqueue a t1 at 1
    a is done
    voters 1 at 1
  )"),
            "");
}

TEST(LateChange, DoesNotRemoveANodeThatWasAddedAgain) {
  HoldsWithout(PlantedBug::kLateChangeCounts, R"(
    nodes 3
    start 1 2 3
    leader 3
    remove h 1 at 3
    h answers admitted
    late h at 2
    h answers not_member
    add i 1 at 3
    i answers admitted
    late h at 2
    h answers late_copy
  )");
}

TEST(LateChange, IsRefusedByALeaderWhoseTaskStateWasLost) {
  HoldsWithout(PlantedBug::kLateChangeCounts, R"(
    nodes 3
    start 1 2 3
    leader 3
    remove h 1 at 3
    h answers admitted
    enqueue a t1 at 3
    a is done
    committed 3
    flush 3            # its journal no longer has the removal
    add i 1 at 3
    i answers admitted
    committed 1
    committed 3
    kill 3
    ruin 3
    start 3
    event state_installed
    transfer e to 3 at 2
    e is done
    leader 3
    late h at 2
    h answers late_copy
  )");
}

TEST(LateChange, DoesNotAdmitTheNextDisk) {
  HoldsWithout(PlantedBug::kLateChangeCounts, R"(
    nodes 3
    start 1 2 3
    leader 3
    kill 1
    wipe 1
    start 1
    ready 1
    admit h 1 at 3
    h answers admitted
    kill 1
    wipe 1
    start 1
    ready 1
    late h at 2
    h answers late_copy
  )");
}

TEST(Introduction, AddsANodeWithoutRestartsAndLastsUntilItIsRemoved) {
  EXPECT_EQ(Play(R"(
    nodes 4
    list 1 2 3 at 1 2 3
    start 1 2 3
    leader 3
    enqueue a t1 at 3
    a is done
    start 4
    run 500
    lags 4
    introduce h 4 at 1
    h answers introduced
    ready 4
    run 100
    add i 4 at 1
    i answers admitted
    voters 1 2 3 4 at 1 2 3 4
    run 5
    kill 1 2 3 4
    start 1 2 4        # a majority only with node 4
    some leader
    dequeue b at 1
    b got t1 attempt 1
    remove j 4 at 1
    j answers admitted
    start 3
    unlisted 4 at 1
    unlisted 4 at 2
    run 200
    unlisted 4 at 3
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
