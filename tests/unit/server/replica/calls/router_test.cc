#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class RouterTest : public Stages {
 protected:
  Router router_{&context_, &responder_, &reads_, &batcher_, &broker_, &section_};
};

TEST_F(RouterTest, TheLeaderTakesEachKindToItsStageButNotWhileItHandsOver) {
  AddEnqueue();
  AddDequeue();
  AddRead();
  Add({.command_class = CommandClass::kChangeMember});
  Add({.request = TransferCall{.to = kThird}});
  router_.Run();
  Lead();
  protocol_.position.admits = false;
  router_.Run();
  EXPECT_EQ(calls_.waiting().size(), 5U);
  protocol_.position.admits = true;
  router_.Run();
  using enum CallState;
  EXPECT_THAT((std::vector{StateOf(1), StateOf(2), StateOf(3), StateOf(4), StateOf(5)}),
              ElementsAre(kAdmitted, kParked, kConfirming, kProposed, kConfirming));
}

TEST_F(RouterTest, ALowDiskRefusesOnlyEnqueuesThatAreInNoLog) {
  Lead();
  protocol_.room = Room::kNone;
  AddEnqueue();
  AddEnqueue().may_be_logged = true;
  router_.Run();
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kDiskLow));
  EXPECT_EQ(StateOf(2), CallState::kAdmitted);
}

TEST_F(RouterTest, CommandsWaitForALeaderWithOldRulesButReadsDoNot) {
  Follow();
  protocol_.position.old_rules = true;
  AddEnqueue();
  AddRead();
  router_.Run();
  EXPECT_EQ(StateOf(1), CallState::kWaiting);
  EXPECT_EQ(StateOf(2), CallState::kForwarded);
  EXPECT_EQ(StateOf(3), CallState::kForwarded);  // the probe
  EXPECT_TRUE(router_.held_by_old_rules());
}

TEST_F(RouterTest, AfterAStepDownOwnCallsWaitAndOthersAreRefused) {
  Parked(AddDequeue());
  Parked(AddDequeue(absl::Seconds(1), kThird));
  Proposed(AddEnqueue());
  router_.ReturnToWaiting();
  EXPECT_EQ(StateOf(1), CallState::kWaiting);
  EXPECT_EQ(StateOf(2), std::nullopt);
  EXPECT_EQ(StateOf(3), CallState::kProposed);
  EXPECT_EQ(protocol_.sent.at(0).forward_reply().refusal(), peer::v1::FORWARD_REFUSAL_NOT_LEADER);
}

}  // namespace
}  // namespace fila::replica::stages
