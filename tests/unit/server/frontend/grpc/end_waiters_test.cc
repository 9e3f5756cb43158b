#include "server/frontend/grpc/core/end_waiters.h"

#include <gtest/gtest.h>

#include <array>

namespace fila::api {
namespace {

struct CountingWaiter final : EndWaiter {
  void Wake() override { ++wakes; }
  int wakes = 0;
};

TEST(EndWaiters, AKeyWakesOnlyItsOwnWaitersAndAGapWakesAll) {
  EndWaiters waiters;
  std::array<CountingWaiter, 3> calls;
  const auto wakes = [&] { return std::array{calls[0].wakes, calls[1].wakes, calls[2].wakes}; };
  ASSERT_TRUE(waiters.Add(EndOfTask("q", "a"), calls.data(), 3));
  ASSERT_TRUE(waiters.Add(EndOfTask("q", "a"), &calls[1], 3));
  ASSERT_TRUE(waiters.Add(EndOfSet("a"), &calls[2], 3));
  waiters.OnEnds(std::array{EndOfTask("other", "a"), EndOfTask("q", "b"), EndOfTask("q", "a")});
  EXPECT_EQ(wakes(), (std::array{1, 1, 0}));
  waiters.Remove(EndOfTask("q", "a"), &calls[1]);
  waiters.OnEnds(std::array{EndOfTask("q", "a"), EndKey::kAny});
  EXPECT_EQ(wakes(), (std::array{2, 1, 1}));
}

}  // namespace
}  // namespace fila::api
