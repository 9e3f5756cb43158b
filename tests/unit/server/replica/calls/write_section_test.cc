#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

using CachedSectionTest = Stages;

class ClassicSectionTest : public Stages {
 protected:
  ClassicSectionTest() : Stages(MutexMode::kClassic) {
    Follow();
    section_.OnEpoch({2, kLeader});
    section_.Forward(AddEnqueue());
    section_.Run();
  }

  void Permit(NodeId from) {
    const peer::v1::RequestCs& request = protocol_.sent.at(0).request_cs();
    peer::v1::ReplyCs reply;
    *reply.mutable_epoch() = request.epoch();
    reply.set_lamport(request.lamport());
    reply.set_request_life(request.life());
    section_.OnReply(from, reply);
    section_.Run();
  }
  bool Inside() const {
    View view;
    section_.Describe(&view);
    return view.in_section;
  }
};

TEST_F(CachedSectionTest, TheLeaderProposesWithoutAMessage) {
  Lead();
  section_.OnEpoch({1, kSelf});
  batcher_.AdmitWrite(AddEnqueue());
  section_.Run();
  EXPECT_EQ(StateOf(1), CallState::kProposed);
  EXPECT_THAT(protocol_.sent, IsEmpty());
}

TEST_F(ClassicSectionTest, AFollowerForwardsItsCallsOnlyFromInside) {
  Permit(kLeader);
  EXPECT_EQ(StateOf(1), CallState::kForSection);
  Permit(kThird);
  EXPECT_EQ(StateOf(1), CallState::kForwarded);
  EXPECT_TRUE(protocol_.sent.back().forward().in_section());
}

TEST_F(ClassicSectionTest, AFollowerLeavesIfItsBatchTakesTooLong) {
  Permit(kLeader);
  Permit(kThird);
  section_.Run();
  ASSERT_TRUE(Inside());
  Pass(section_.NextWake() - now());
  section_.Run();
  EXPECT_FALSE(Inside());
}

TEST_F(ClassicSectionTest, InANewEpochItsCallsAskAgain) {
  section_.OnEpoch({3, kThird});
  EXPECT_EQ(StateOf(1), CallState::kWaiting);
  EXPECT_EQ(section_.NextWake(), absl::InfiniteFuture());
}

TEST_F(CachedSectionTest, AProcessThatIsGoneIsIgnored) {
  EXPECT_TRUE(section_.NoteLife(kThird, 10));
  EXPECT_TRUE(section_.NoteLife(kThird, 11));
  EXPECT_FALSE(section_.NoteLife(kThird, 10));
}

}  // namespace
}  // namespace fila::replica::stages
