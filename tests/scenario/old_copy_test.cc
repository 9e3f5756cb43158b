// A node returns with an older copy of its disk. scenario.h explains the words. The simulator itself fails every story
// in which a node distrusts a disk that was not put back.
#include <string>

#include "gtest/gtest.h"
#include "tests/scenario/scenario.h"

namespace fila::sim {
namespace {

// Only nodes 1 and 3 have t1, and the copy of node 1 does not.
constexpr char kCopyLacksATask[] = R"(
  run 50
  copy 1
  kill 2
  enqueue a t1 at 3
  a is done
  kill 1
  revert 1
)";

TEST(OldCopy, CountsInNoQuorumUntilItIsAdmitted) {
  EXPECT_EQ(PlayThree(std::string(kCopyLacksATask) + R"(
    start 1
    event old_copy
    event peer_has_old_copy
    power loss 1
    start 1
    enqueue b t2 at 3
    run 1000
    b is open
    not member 1
    start 2
    b is done
    replace 1 at 2
    member 1
    committed 1
    kill 3
    leader 2
    dequeue c at 1
    c got t1 attempt 1
  )"),
            "");
}

TEST(OldCopy, IsNoticedAfterAllNodesRestarted) {
  for (const std::string end : {"stop 3\nrun 5\n", "run 1100\n"}) {
    EXPECT_EQ(PlayThree(kCopyLacksATask + end + R"(
      power loss 3
      start 1 2 3
      event old_copy
      some leader
      not member 1
      dequeue b at 2
      b got t1 attempt 1
    )"),
              "")
        << end;
  }
}

TEST(OldCopy, IsNoticedIfItOnlyForgotAPromise) {
  EXPECT_EQ(PlayThree(R"(
    run 50
    copy 1
    kill 3
    message promise 1->2
    cut 2 > 1          # so it never adopts the log
    run 5
    kill 1
    revert 1
    heal
    start 1
    event old_copy
  )"),
            "");
}

TEST(OldCopy, OfTheLeaderIsNoticed) {
  EXPECT_EQ(PlayThree(R"(
    run 50
    copy 3
    enqueue a t1 at 3
    a is done
    run 25
    kill 3
    revert 3
    start 3
    event old_copy
    leader 2
    not member 3
  )"),
            "");
}

TEST(OldCopy, IsNoticedAgainAfterACrashBeforeTheDiskSaysSo) {
  EXPECT_EQ(PlayThree(std::string(kCopyLacksATask) + R"(
    copy 1
    start 1
    event old_copy
    kill 1
    revert 1
    start 1
    event old_copy
  )"),
            "");
}

// Its journal alone does not say that the last entry is committed, and an operator compares sides by their tasks.
TEST(OldCopy, ASurvivorAppliesAllThatItWroteDownAsCommitted) {
  EXPECT_EQ(PlayThree(R"(
    enqueue a t1 at 3
    a is done
    run 1100
    kill 1 2 3
    start 1
    committed 1
  )"),
            "");
}

TEST(OldCopy, ThatLacksNothingStaysAMember) {
  EXPECT_EQ(PlayThree(R"(
    run 50
    copy 1
    run 2000
    kill 1
    revert 1
    start 1
    run 300
    never old_copy
    member 1
  )"),
            "");
}

TEST(OldCopy, IsNotWhatATornOrDamagedEndLooksLike) {
  for (const std::string fault : {"lose 1", "damage 1"}) {
    EXPECT_EQ(PlayThree(R"(
      run 50
      enqueue a t1 at 3
      a is done
      run 50
      kill 1
      )" + fault + R"(
      only 2-3
      start 1          # and once more, before it could catch up
      run 50
      kill 1
      heal
      start 1
      committed 1
      run 100
      never old_copy
      member 1
    )"),
              "")
        << fault;
  }
}

}  // namespace
}  // namespace fila::sim
