#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class ReadRoundsTest : public Stages {
 protected:
  void Confirm() {
    protocol_.quorum_answered = true;
    reads_.Run();
  }
};

TEST_F(ReadRoundsTest, AReadWaitsForTheQuorumAndThenForItsIndex) {
  Lead();
  protocol_.position.commit = 5;
  reads_.Admit(AddRead());
  Confirm();
  EXPECT_THAT(Answers(), IsEmpty());
  protocol_.position.applied = 5;
  reads_.Run();
  ASSERT_THAT(Answers(), ElementsAre(CallEnd::kDone));
  EXPECT_EQ(step_.effects.reply[0].outcome.read_index, 5U);
}

TEST_F(ReadRoundsTest, ARoundProvesNothingForALaterRead) {
  Lead();
  reads_.Admit(AddRead());
  reads_.Admit(AddRead());
  reads_.Run();
  EXPECT_THAT(Answers(), IsEmpty());
  Confirm();
  EXPECT_EQ(StateOf(1), std::nullopt);
  EXPECT_EQ(StateOf(2), CallState::kConfirming);
  Confirm();
  EXPECT_TRUE(calls_.empty());
}

TEST_F(ReadRoundsTest, AForwardedReadGetsItsIndexBeforeTheLeaderHasAppliedIt) {
  Lead();
  protocol_.position.commit = 5;
  reads_.Admit(AddRead(kThird));
  Confirm();
  ASSERT_EQ(protocol_.sent.size(), 1U);
  EXPECT_EQ(protocol_.sent[0].forward_reply().read_index(), 5U);
}

TEST_F(ReadRoundsTest, AResetEndsTheOpenRoundWithoutAnAnswer) {
  Lead();
  reads_.Admit(AddRead());
  Follow();
  reads_.Reset();
  Confirm();
  EXPECT_THAT(Answers(), IsEmpty());
  EXPECT_EQ(reads_.confirmed(), 0U);
}

}  // namespace
}  // namespace fila::replica::stages
