#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

using LoadLimitTest = Stages;

TEST_F(LoadLimitTest, AtTheLimitItRefusesOnlyNewEnqueues) {
  AddEnqueue();
  AddEnqueue();
  EXPECT_TRUE(load_.HasRoomFor(Enqueue("q")));
  AddEnqueue();
  Call call = Enqueue("q");
  EXPECT_FALSE(load_.HasRoomFor(call));
  EXPECT_TRUE(load_.HasRoomFor({.command_class = CommandClass::kFollowUp}));
  call.forward.in_doubt = true;
  EXPECT_TRUE(load_.HasRoomFor(call));
}

TEST_F(LoadLimitTest, LargeEnqueuesLeaveRoomForSmallOnes) {
  AddEnqueue("q", 3 * kCallWork);
  EXPECT_FALSE(load_.HasRoomFor(Enqueue("q", kBatchBytes)));
  EXPECT_TRUE(load_.HasRoomFor(Enqueue("q")));
}

TEST_F(LoadLimitTest, AnEnqueueIsCrowdedOnlyByItsOwnQueue) {
  AddEnqueue("q");
  EXPECT_TRUE(Enqueue("q").load.crowded);
  EXPECT_FALSE(Enqueue("other").load.crowded);
}

TEST_F(LoadLimitTest, ASlowEnqueueLowersTheLimit) {
  const Call& first = AddEnqueue();
  AddEnqueue("q", 500);
  load_.OnEnded(first, CallEnd::kDone);
  EXPECT_TRUE(load_.HasRoomFor(Enqueue("q")));
  Pass(kEnqueueTimeMax + absl::Milliseconds(1));
  load_.OnEnded(first, CallEnd::kDone);
  EXPECT_FALSE(load_.HasRoomFor(Enqueue("q")));
}

}  // namespace
}  // namespace fila::replica::stages
