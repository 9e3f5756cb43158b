// A node's task state is damaged.
#include <gtest/gtest.h>

#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

TEST(DamagedState, ALeaderHandsOverAndGetsACopy) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    rot 3
    event handover_sent
    event state_installed
    never leader_timeout
    dequeue b at 3
    b got t1 attempt 1
    committed 3
  )"),
            "");
}

TEST(DamagedState, ALeaderThatCannotApplyStillVotesForTheOnlyOtherNode) {
  EXPECT_EQ(PlayThree(R"(
    kill 2
    enqueue a t1 at 3
    ruin 3
    a is done
    event state_installed
    dequeue b at 3
    b got t1 attempt 1
    committed 3
  )"),
            "");
}

TEST(DamagedState, ANodeThatStartsWithoutItsStateStillKnowsTheVoters) {
  EXPECT_EQ(PlayThree(R"(
    kill 1
    wipe 1
    start 1
    run 300
    replace 1 at 3
    member 1
    enqueue a t1 at 3
    a is done
    committed 1
    committed 2
    flush 1 2 3
    kill 1 2 3
    ruin 3
    start 3
    run 300
    member 3           # its metadata has them
    start 1
    event state_installed
    dequeue b at 3
    b got t1 attempt 1
  )"),
            "");
}

TEST(DamagedState, IfAllAreDamagedTheyServeWhatTheyCanRead) {
  EXPECT_EQ(PlayThree(R"(
    rot 1 2 3
    event state_repair_impossible
    enqueue a t1 at 1
    a is done
    committed 1
    committed 2
    committed 3
    never state_installed
  )"),
            "");
}

TEST(DamagedState, TwoNodesGetTheStateOfTheThird) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    ruin 2 3
    enqueue b t2 at 2
    b is done
    committed 2
    committed 3
  )"),
            "");
}

}  // namespace
}  // namespace fila::sim
