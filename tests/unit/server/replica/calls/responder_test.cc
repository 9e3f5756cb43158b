#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

using ResponderTest = Stages;

TEST_F(ResponderTest, OnlyAClientThatStillWaitsGetsAnAnswer) {
  responder_.Answer(AddEnqueue(), Ended(CallEnd::kDiskLow));
  responder_.Answer(Add({.cancelled = true}), {});
  responder_.Answer(Add({.request = WriteCall{.own = true}}), {});
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kDiskLow));
  EXPECT_TRUE(calls_.empty());
}

TEST_F(ResponderTest, AForwardedCallIsAnsweredToItsNode) {
  responder_.Answer(AddDequeue(absl::Seconds(1), kThird), {.result = LeaseWithToken(9)});
  EXPECT_THAT(Answers(), IsEmpty());
  ASSERT_EQ(protocol_.sent.size(), 1U);
  EXPECT_EQ(protocol_.sent[0].forward_reply().result().lease().tasks(0).token(), 9U);
}

TEST_F(ResponderTest, ADequeueInFlightIsAnsweredOnceAndStaysForItsLeases) {
  Call& call = Proposed(AddDequeue());
  responder_.GiveUp(call, CallEnd::kUnknown);
  ASSERT_EQ(StateOf(1), CallState::kProposed);
  responder_.GiveUp(call, CallEnd::kUnknown);
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kUnknown));
  EXPECT_TRUE(calls_.empty());
}

TEST_F(ResponderTest, ItRemembersWhichLeasesAClientGot) {
  responder_.Answer(AddDequeue(), {.result = LeaseWithToken(9)});
  EXPECT_TRUE(responder_.WasDelivered(1, LeaseWithToken(9).lease()));
  EXPECT_FALSE(responder_.WasDelivered(1, LeaseWithToken(10).lease()));
}

TEST_F(ResponderTest, ItRemembersOnlyRecentRefusalsThatAreFinal) {
  responder_.Refuse(kThird, 0, peer::v1::FORWARD_REFUSAL_NOT_LEADER);
  EXPECT_FALSE(responder_.WasRefused(kThird, 0));
  for (uint64_t id = 0; id <= kRefusalsKept; ++id) responder_.Refuse(kThird, id, peer::v1::FORWARD_REFUSAL_OVERLOADED);
  EXPECT_FALSE(responder_.WasRefused(kThird, 0));
  EXPECT_TRUE(responder_.WasRefused(kThird, 1));
}

TEST_F(ResponderTest, ATimeoutIsBlamedOnLoadOnlyIfTheLeaderCommits) {
  Lead();
  Pass(absl::Seconds(1));
  Call& call = AddEnqueue();
  EXPECT_EQ(responder_.WhyTimedOut(call), CallEnd::kNoLeader);
  protocol_.position.committed_at = now();
  EXPECT_EQ(responder_.WhyTimedOut(call), CallEnd::kOverloaded);
  call.may_be_logged = true;
  EXPECT_EQ(responder_.WhyTimedOut(call), CallEnd::kUnknown);
}

}  // namespace
}  // namespace fila::replica::stages
