#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

using CallTableTest = Stages;

TEST_F(CallTableTest, AnIllegalTransitionStopsTheProcess) {
  EXPECT_DEATH(calls_.Move(AddDequeue(), CallState::kProposed), "table of transitions");
  EXPECT_DEATH(calls_.Move(AddEnqueue(), CallState::kParked), "table of transitions");
  EXPECT_DEATH(calls_.Move(Proposed(AddEnqueue()), CallState::kForwarded), "table of transitions");
}

TEST_F(CallTableTest, EachKindOfCallReachesOnlyItsOwnStatesAndCanAlwaysWaitAgain) {
  using enum CallState;
  const auto reachable = [](Call call) {
    std::set<CallState> states{kWaiting};
    for (int steps = 0; steps < 7; ++steps) {
      for (const CallState from : std::set(states)) {
        call.state = from;
        EXPECT_TRUE(MayMove(call, kWaiting));
        for (const CallState to : {kForSection, kForwarded, kParked, kAdmitted, kProposed, kConfirming}) {
          if (MayMove(call, to)) states.insert(to);
        }
      }
    }
    return states;
  };
  EXPECT_THAT(reachable({.request = WriteCall()}),
              ElementsAre(kWaiting, kForSection, kForwarded, kAdmitted, kProposed));
  EXPECT_THAT(reachable({.request = DequeueCall()}), ElementsAre(kWaiting, kForwarded, kParked, kAdmitted, kProposed));
  EXPECT_THAT(reachable({.request = ReadCall()}), ElementsAre(kWaiting, kForwarded, kConfirming));
  EXPECT_THAT(reachable({.request = TransferCall()}), ElementsAre(kWaiting, kForwarded, kConfirming));
}

TEST_F(CallTableTest, AnErasedCallLeavesNothingBehind) {
  Call& enqueue = AddEnqueue("q", kBatchBytes);
  Call& dequeue = Parked(AddDequeue());
  calls_.WatchWait(dequeue);
  EXPECT_EQ(calls_.enqueue_work().large, enqueue.command.size() + kCallWork);
  EXPECT_EQ(calls_.OldestParked("q"), &dequeue);
  calls_.Erase(enqueue);
  calls_.Erase(dequeue);
  EXPECT_EQ(calls_.enqueue_work().all + calls_.enqueue_work().large + calls_.EnqueuedBytes("q"), 0U);
  EXPECT_EQ(calls_.OldestParked("q"), nullptr);
  EXPECT_EQ(calls_.next_due(), absl::InfiniteFuture());
  EXPECT_THAT(calls_.waiting(), IsEmpty());
}

}  // namespace
}  // namespace fila::replica::stages
