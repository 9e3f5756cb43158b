#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class LeaderWaitTest : public Stages {
 protected:
  void RunFor(absl::Duration time) {
    leader_wait_.Run();
    Pass(time);
    leader_wait_.Run();
  }
};

TEST_F(LeaderWaitTest, AfterItsPatienceCallersHearWhetherAnythingMayHaveBeenDone) {
  AddEnqueue();
  AddEnqueue().may_be_logged = true;
  AddEnqueue().stays = true;
  RunFor(step_.options.leader_patience - absl::Milliseconds(1));
  EXPECT_THAT(Answers(), IsEmpty());
  RunFor(absl::Milliseconds(1));
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kNoLeader, CallEnd::kLeaderLost));
  EXPECT_EQ(StateOf(3), CallState::kWaiting);
}

TEST_F(LeaderWaitTest, NewCallersAreSentAwayUntilThereIsALeader) {
  RunFor(step_.options.leader_patience);
  Call call;
  EXPECT_EQ(leader_wait_.OnArrival(call), CallEnd::kNoLeader);
  Follow();
  leader_wait_.Run();
  EXPECT_EQ(leader_wait_.OnArrival(call), std::nullopt);
}

TEST_F(LeaderWaitTest, WhileAMajorityIsDownNobodyIsSentAway) {
  protocol_.quorum_down = true;
  AddEnqueue();
  RunFor(2 * step_.options.leader_patience);
  EXPECT_THAT(Answers(), IsEmpty());
}

}  // namespace
}  // namespace fila::replica::stages
