#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class LeasePlannerTest : public Stages {
 protected:
  LeasePlannerTest() {
    Lead();
    for (int i = 0; i < 3; ++i) Parked(AddDequeue());
  }

  AdmittedCalls admitted_;
};

TEST_F(LeasePlannerTest, ItAsksForNoMoreLeasesThanThereAreTasksOldestFirst) {
  HintReady(2);
  planner_.AskForReadyTasks(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(1, 2));
  EXPECT_EQ(StateOf(3), CallState::kParked);
}

TEST_F(LeasePlannerTest, WithoutAHintOneLeaseFindsOut) {
  planner_.Recheck("q");
  planner_.AskForReadyTasks(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(1));
}

TEST_F(LeasePlannerTest, TheTaskOfADequeueThatEndsGoesToTheNext) {
  HintReady(1);
  planner_.AskForReadyTasks(&admitted_);
  planner_.NoLongerAsked(*calls_.Find(1));
  planner_.AskForReadyTasks(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(1, 2));
}

TEST_F(LeasePlannerTest, ANewTaskIsHandedOffWithinItsEntry) {
  HintReady(0);
  planner_.OnBatched(AddEnqueue());
  planner_.HandOff(&admitted_);
  EXPECT_THAT(admitted_, ElementsAre(1));
}

TEST_F(LeasePlannerTest, AResetForgetsWhatItKnewAsTheLeader) {
  HintReady(5);
  planner_.Reset();
  planner_.AskForReadyTasks(&admitted_);
  EXPECT_THAT(admitted_, IsEmpty());
  EXPECT_FALSE(planner_.supply().HasBacklog("q"));
}

}  // namespace
}  // namespace fila::replica::stages
