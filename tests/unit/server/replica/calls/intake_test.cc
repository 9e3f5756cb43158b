#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

class IntakeTest : public Stages {
 protected:
  template <typename Event>
  void Post(Event event) {
    intake_.On(event);
  }
  void Submit(Ticket ticket) { Post(SubmitCommand{.ticket = ticket, .command = EnqueueOf("q")}); }
  void ForwardFromThird() {
    peer::v1::Forward forward;
    forward.set_call(77);
    forward.set_remaining_us(1'000'000);
    forward.set_enqueue(EnqueueOf("q"));
    intake_.OnForward(kThird, forward);
  }

  Intake intake_{&context_, &load_, &leader_wait_, &responder_, &forwarder_, &broker_};
};

TEST_F(IntakeTest, CallsAreSummarisedAndWaitUntilTheLimitRefusesThem) {
  for (Ticket ticket = 1; ticket <= 4; ++ticket) Submit(ticket);
  ASSERT_THAT(calls_.waiting(), ElementsAre(1, 2, 3));
  EXPECT_EQ(calls_.Find(1)->summary.queue, "q");
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kOverloaded));
}

TEST_F(IntakeTest, ACallThatIsForwardedTwiceIsTakenOnce) {
  Lead();
  ForwardFromThird();
  ForwardFromThird();
  EXPECT_THAT(calls_.waiting(), ElementsAre(1));
}

TEST_F(IntakeTest, ADuplicateOfARefusedCallIsNotTakenLater) {
  Lead();
  for (Ticket ticket = 1; ticket <= 3; ++ticket) Submit(ticket);
  ForwardFromThird();
  EXPECT_EQ(protocol_.sent.at(0).forward_reply().refusal(), peer::v1::FORWARD_REFUSAL_OVERLOADED);
  Post(CancelCall{.ticket = 1});
  ForwardFromThird();
  EXPECT_THAT(calls_.waiting(), ElementsAre(2, 3));
}

TEST_F(IntakeTest, ACancelledDequeueStaysOnlyIfItMayStillGetLeases) {
  Follow();
  AddDequeue();
  forwarder_.Forward(AddDequeue());
  Post(CancelCall{.ticket = 1});
  Post(CancelCall{.ticket = 2});
  EXPECT_EQ(StateOf(1), std::nullopt);
  ASSERT_EQ(StateOf(2), CallState::kForwarded);
  EXPECT_TRUE(calls_.Find(2)->cancelled);
  EXPECT_TRUE(protocol_.sent.back().has_forward_cancel());
}

TEST_F(IntakeTest, AStopEndsNewWorkButLetsAcksGoOn) {
  Follow();
  AddEnqueue();
  Add({.command_class = CommandClass::kFollowUp});
  Post(Stop());
  Submit(9);
  EXPECT_THAT(Answers(), ElementsAre(CallEnd::kStopping, CallEnd::kStopping));
  EXPECT_THAT(calls_.waiting(), ElementsAre(2));
}

}  // namespace
}  // namespace fila::replica::stages
