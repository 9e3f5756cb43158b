#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class BatcherTest : public Stages {
 protected:
  BatcherTest() { Lead(); }
};

TEST_F(BatcherTest, CallsShareAnEntryUntilItIsFull) {
  for (int i = 0; i < 5; ++i) batcher_.AdmitWrite(AddEnqueue("q", kBatchBytes / 4 - 100));
  EXPECT_EQ(batcher_.ProposeAdmitted(), 2U);
  EXPECT_EQ(protocol_.log.at(0).commands_size(), 4);
  EXPECT_THAT(batcher_.TakeApplied(1), ElementsAre(1, 2, 3, 4));
  EXPECT_THAT(batcher_.TakeApplied(1), IsEmpty());
  EXPECT_TRUE(batcher_.AwaitsResultOf(2));
}

TEST_F(BatcherTest, AWaitingWorkersLeaseFollowsTheNewTaskInItsEntry) {
  Parked(AddDequeue());
  HintReady(0);
  batcher_.AdmitWrite(AddEnqueue());
  batcher_.ProposeAdmitted();
  EXPECT_THAT(batcher_.TakeApplied(1), ElementsAre(2, 1));
}

TEST_F(BatcherTest, TheCallsOfADroppedEntryWaitAgainOnTheirOwnNode) {
  batcher_.AdmitLease(AddDequeue());
  batcher_.AdmitLease(AddDequeue(absl::Seconds(1), kThird));
  batcher_.ProposeAdmitted();
  batcher_.ResubmitDropped(0);
  EXPECT_EQ(StateOf(1), CallState::kProposed);
  protocol_.keeps_entries = false;
  batcher_.ResubmitDropped(0);
  ASSERT_EQ(StateOf(1), CallState::kWaiting);
  EXPECT_TRUE(calls_.Find(1)->dequeue()->may_repeat);
  EXPECT_EQ(StateOf(2), std::nullopt);
  EXPECT_FALSE(batcher_.writes_pending());
}

TEST_F(BatcherTest, ACallThatWasResubmittedWhileAdmittedEntersTheLogOnce) {
  Call& call = AddEnqueue();
  batcher_.AdmitWrite(call);
  batcher_.ProposeAdmitted();
  calls_.Move(call, CallState::kWaiting);
  batcher_.AdmitWrite(call);
  batcher_.ResubmitDropped(1);
  batcher_.AdmitWrite(call);
  batcher_.ProposeAdmitted();
  EXPECT_THAT(batcher_.TakeApplied(2), ElementsAre(1));
}

TEST_F(BatcherTest, AResetForgetsAdmittedCallsButNotEntries) {
  batcher_.AdmitWrite(AddEnqueue());
  batcher_.ProposeAdmitted();
  batcher_.AdmitWrite(AddEnqueue());
  batcher_.Reset();
  EXPECT_EQ(batcher_.ProposeAdmitted(), 0U);
  EXPECT_TRUE(batcher_.AwaitsResultOf(1));
}

}  // namespace
}  // namespace fila::replica::stages
