#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class DequeueBrokerTest : public Stages {
 protected:
  DequeueBrokerTest() { Lead(); }

  void Apply(Call& call, storage::v1::CommandResult result, uint64_t ready = 0) {
    broker_.OnApplied(call, result, {.ready = {{.queue = "q", .ready = ready}}});
  }
};

TEST_F(DequeueBrokerTest, ItSaysThatNothingIsReadyOnlyAfterAReadRound) {
  HintReady(0);
  Call& call = AddDequeue(absl::ZeroDuration());
  broker_.Admit(call);
  broker_.OnDue(call);
  reads_.Run();
  broker_.RetryOverdue();
  EXPECT_EQ(StateOf(1), CallState::kParked);
  protocol_.quorum_answered = true;
  reads_.Run();
  broker_.RetryOverdue();
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kDone));
  EXPECT_FALSE(batcher_.has_admitted());
}

TEST_F(DequeueBrokerTest, IfATaskMayBeReadyTheLogDecidesAtTheEndOfTheWait) {
  Call& call = AddDequeue();
  broker_.Admit(call);
  EXPECT_EQ(call.state, CallState::kParked);
  broker_.EndWait(call);
  EXPECT_EQ(StateOf(1), CallState::kAdmitted);
}

TEST_F(DequeueBrokerTest, LeasesAreDeliveredOrReleased) {
  Apply(Proposed(AddDequeue()), LeaseWithToken(8));
  Call& cancelled = Proposed(AddDequeue());
  cancelled.cancelled = true;
  Apply(cancelled, LeaseWithToken(9));
  ASSERT_THAT(Answers(), ElementsAre(CallEnd::kDone));
  EXPECT_EQ(step_.effects.reply[0].outcome.result.lease().tasks(0).token(), 8U);
  EXPECT_THAT(ReleasedTokens(), ElementsAre(9));
}

TEST_F(DequeueBrokerTest, HalfSpentLeasesAreReleasedAndTheCallBeginsAgain) {
  Pass(absl::Seconds(5));
  Apply(Proposed(AddDequeue()), LeaseWithToken(9));
  EXPECT_THAT(Answers(), IsEmpty());
  EXPECT_THAT(ReleasedTokens(), ElementsAre(9));
  ASSERT_EQ(StateOf(3), CallState::kWaiting);
  Apply(Proposed(*calls_.Find(3)), LeaseWithToken(10));
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kDone));
}

TEST_F(DequeueBrokerTest, TheReasonOfAnEmptyResultDecidesWhatFollows) {
  const auto state_after = [this](void (*change)(storage::v1::LeaseOutcome&)) {
    storage::v1::CommandResult result;
    change(*result.mutable_lease());
    Call& call = Proposed(AddDequeue());
    const CallNumber number = call.number;
    Apply(call, result, 1);
    return StateOf(number);
  };
  EXPECT_EQ(state_after([](auto&) {}), CallState::kParked);
  EXPECT_EQ(state_after([](auto& lease) { lease.set_put_off(true); }), CallState::kAdmitted);
  EXPECT_EQ(state_after([](auto& lease) { lease.set_queue("q"); }), CallState::kAdmitted);
  EXPECT_EQ(state_after([](auto& lease) { lease.set_delivery(1); }), std::nullopt);
  EXPECT_EQ(state_after([](auto& lease) { lease.set_passed_over(true); }), std::nullopt);
  EXPECT_TRUE(step_.effects.reply.at(1).outcome.result.lease().passed_over());
}

}  // namespace
}  // namespace fila::replica::stages
