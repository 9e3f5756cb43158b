#include <gtest/gtest.h>

#include "client/cpp/work/short_reserve.h"

namespace fila::client {
namespace {

constexpr ShortReserve::Clock::time_point kArrival{std::chrono::hours(1)};
constexpr auto kNoDeadline = ShortReserve::Clock::time_point::max();
constexpr auto kUrgent = ShortReserve::kWaitMax;
constexpr auto kUnlimited = ShortReserve::Clock::duration::max();

TEST(ShortReserve, LimitsNothingUntilAMarkedTaskComes) {
  ShortReserve reserve(8);
  reserve.Handled(std::chrono::seconds(1));
  reserve.Took(100, kUnlimited);
  EXPECT_EQ(reserve.Limit(500), 500u);
  reserve.Took(100, kUrgent);
  EXPECT_EQ(reserve.Limit(500), 0u);
}

TEST(ShortReserve, HoldsWhatItsHandlersFinishSoon) {
  ShortReserve reserve(8);
  reserve.Took(1, kUrgent);
  EXPECT_EQ(reserve.Limit(500), 0u) << "their speed is unknown";
  reserve.Handled(ShortReserve::kWork / 10);
  EXPECT_EQ(reserve.Limit(500), 80u);
  EXPECT_EQ(reserve.Limit(7), 7u);
  reserve.Returned();
  EXPECT_EQ(reserve.Limit(500), 0u);
}

TEST(ShortReserve, HasTheDeadlineOfTheOldestBatchThatWaits) {
  ShortReserve reserve(1);
  const auto later = kArrival + std::chrono::milliseconds(10);
  reserve.Expect(2, kArrival);
  reserve.Began();
  reserve.Expect(2, later);
  EXPECT_EQ(reserve.deadline(), kArrival + ShortReserve::kWaitMax);
  reserve.Began();
  EXPECT_EQ(reserve.deadline(), later + ShortReserve::kWaitMax);
  reserve.Began();
  EXPECT_EQ(reserve.deadline(), kNoDeadline);
  reserve.Expect(1, later);
  reserve.Returned();
  EXPECT_EQ(reserve.deadline(), kNoDeadline);
}

TEST(ShortReserve, LastsTwiceAsLongEachTimeThatItEndedTooEarly) {
  ShortReserve reserve(1);
  for (const uint64_t times : {1u, 2u, 4u}) {
    reserve.Took(1, kUrgent);
    reserve.Took(1, kUrgent);
    reserve.Took(times * ShortReserve::kFirstQuietTasks - 1, kUnlimited);
    EXPECT_EQ(reserve.Limit(500), 0u);
    reserve.Took(5, std::chrono::seconds(6));
    EXPECT_EQ(reserve.Limit(500), 500u);
  }
}

}  // namespace
}  // namespace fila::client
