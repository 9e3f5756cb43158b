#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class ForwarderTest : public Stages {
 protected:
  ForwarderTest() { Follow(); }

  void Answer(uint64_t id, const storage::v1::CommandResult& result) {
    peer::v1::ForwardReply reply;
    reply.set_call(forwarder_.WireId(id));
    *reply.mutable_result() = result;
    forwarder_.OnReply(kLeader, reply);
  }
  void RefuseAsOverloaded(uint64_t id, NodeId by = kLeader) {
    peer::v1::ForwardReply reply;
    reply.set_call(forwarder_.WireId(id));
    reply.set_refusal(peer::v1::FORWARD_REFUSAL_OVERLOADED);
    forwarder_.OnReply(by, reply);
  }
};

TEST_F(ForwarderTest, TheLeaderReadsTheCallThatWasForwarded) {
  forwarder_.Forward(AddDequeue(absl::Seconds(3)));
  const absl::Time there = now() + absl::Hours(1);
  const std::optional<Call> call = ForwardedCall(kSelf, *protocol_.sent.at(0).mutable_forward(), there);
  ASSERT_TRUE(call && call->dequeue() != nullptr);
  EXPECT_EQ(call->dequeue()->lease.queue(), "q");
  EXPECT_EQ(call->wait_until, there + absl::Seconds(3));
  EXPECT_EQ(call->deadline, there + absl::Minutes(1));
}

TEST_F(ForwarderTest, ARefusalCoversOnlyTheLastAttempt) {
  forwarder_.Forward(AddEnqueue());
  RefuseAsOverloaded(1, kThird);
  EXPECT_THAT(Answers(), IsEmpty());
  RefuseAsOverloaded(1);

  Call& twice = AddEnqueue();
  forwarder_.Forward(twice);
  forwarder_.RetryAll();
  forwarder_.Forward(twice);
  RefuseAsOverloaded(2);
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kOverloaded, CallEnd::kUnknown));
}

TEST_F(ForwarderTest, ALateAnswerReleasesOnlyLeasesThatTheClientLacks) {
  forwarder_.Forward(AddDequeue());
  Answer(1, LeaseWithToken(9));
  Answer(1, LeaseWithToken(9));
  Answer(1, LeaseWithToken(10));
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kDone));
  EXPECT_THAT(ReleasedTokens(), ElementsAre(10));
}

TEST_F(ForwarderTest, ACallIsSentAgainOnceItsAnswerIsOverdue) {
  forwarder_.Forward(AddEnqueue());
  Pass(step_.options.prepare_timeout);
  forwarder_.RetryOverdue();
  EXPECT_EQ(StateOf(1), CallState::kForwarded);
  Pass(4 * step_.options.prepare_timeout);
  forwarder_.RetryOverdue();
  EXPECT_EQ(StateOf(1), CallState::kWaiting);
}

}  // namespace
}  // namespace fila::replica::stages
