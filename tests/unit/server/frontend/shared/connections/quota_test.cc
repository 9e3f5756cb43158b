#include "server/frontend/shared/connections/quota.h"

#include <gtest/gtest.h>

#include <future>
#include <vector>

namespace fila::connections {
namespace {

constexpr QuotaLimits kTinyLimits{.bytes = 100, .small_bytes = 10, .extra_bytes = 15};

std::future<Share> TurnOf(Quota* quota, size_t bytes, absl::Duration patience = absl::Minutes(1)) {
  const auto turn = std::make_shared<std::promise<Share>>();
  const auto go = [turn](Share share) { turn->set_value(std::move(share)); };
  EXPECT_TRUE(quota->Await(bytes, go, patience));
  return turn->get_future();
}

TEST(Quota, RoomReturnsWithItsShare) {
  Quota quota("test", kTinyLimits);
  Share share = quota.TryTake(60);
  EXPECT_NE(share, nullptr);
  EXPECT_EQ(quota.TryTake(41), nullptr);
  share.reset();
  EXPECT_NE(quota.TryTake(100), nullptr);
}

TEST(Quota, OnlySmallSharesPassThoseThatWait) {
  Quota quota("test", kTinyLimits);
  Share first = quota.Take(60);
  std::future<Share> turn = TurnOf(&quota, 50);
  EXPECT_EQ(quota.TryTake(20), nullptr) << "it would fit, but the other came first";
  Share rest = quota.Take(40);
  const Share small = quota.TryTake(10);
  EXPECT_NE(small, nullptr);
  EXPECT_EQ(quota.TryTake(10), nullptr) << "their extra room has an end";
  first.reset();
  EXPECT_NE(turn.get(), nullptr);
}

TEST(Quota, AShareLargerThanTheQuotaGetsItsTurnAlone) {
  Quota quota("test", kTinyLimits);
  const Share huge = TurnOf(&quota, 1000).get();
  EXPECT_NE(huge, nullptr);
  EXPECT_EQ(quota.TryTake(1), nullptr);
}

TEST(Quota, ASlowCallerIsCutOffForOneThatWaits) {
  Quota quota("test", {.bytes = 100, .slow_after = absl::Milliseconds(10)});
  std::promise<void> cut;
  Share slow = quota.Take(100);
  slow->WhenTooSlow([&] { cut.set_value(); });
  std::future<Share> turn = TurnOf(&quota, 1);
  ASSERT_EQ(cut.get_future().wait_for(std::chrono::minutes(1)), std::future_status::ready);
  slow.reset();
  EXPECT_NE(turn.get(), nullptr);
}

TEST(Quota, NobodyWaitsLongerThanTheirPatience) {
  Quota quota("test", kTinyLimits);
  Share all = quota.Take(100);
  std::future<Share> patient = TurnOf(&quota, 20);
  EXPECT_EQ(TurnOf(&quota, 1, absl::Milliseconds(1)).get(), nullptr) << "though it is not the oldest";
  all.reset();
  EXPECT_NE(patient.get(), nullptr);
}

TEST(Quota, AFullLineTakesNobodyAndAStopEmptiesIt) {
  Quota quota("test", {.bytes = 100, .waiters_max = 2});
  const Share all = quota.Take(100);
  std::future<Share> waiting = TurnOf(&quota, 1);
  std::vector<int> done;
  EXPECT_TRUE(quota.Post([&] { done.push_back(1); }));
  EXPECT_FALSE(quota.Post([&] { done.push_back(2); }));
  quota.Stop();
  EXPECT_FALSE(quota.Post([&] { done.push_back(3); }));
  EXPECT_EQ(waiting.get(), nullptr);
  EXPECT_EQ(done, std::vector{1});
}

}  // namespace
}  // namespace fila::connections
