// How nodes and clients adapt to overload: how much work to take on, and when refused callers come back.
#include "common/base/aimd_limit.h"
#include "gtest/gtest.h"
#include "server/frontend/grpc/core/retry_pacer.h"

namespace fila {
namespace {

const absl::Time kStart = absl::FromUnixSeconds(1'000'000);

class AimdLimitTest : public ::testing::Test {
 protected:
  AimdLimit limit_{{.least = 2, .first = 10, .most = 12, .step = 1}};
};

TEST_F(AimdLimitTest, GrowsByOneStepWhenAllOfItWasFinished) {
  for (int i = 0; i < 10; ++i) limit_.OnFinished(/*work=*/1, /*open=*/10);
  EXPECT_GT(limit_.limit(), 10.9);
  EXPECT_LE(limit_.limit(), 11);
  for (int i = 0; i < 100; ++i) limit_.OnFinished(/*work=*/1, /*open=*/10);
  EXPECT_EQ(limit_.limit(), 12);
}

TEST_F(AimdLimitTest, DoesNotGrowWhileNobodyNeedsIt) {
  for (int i = 0; i < 100; ++i) limit_.OnFinished(/*work=*/1, /*open=*/4);
  EXPECT_EQ(limit_.limit(), 10);
}

TEST_F(AimdLimitTest, SignsOfTheSameOverloadLowerItOnce) {
  limit_.OnOverload(kStart);
  limit_.OnOverload(kStart + AimdLimit::kReaction / 2);
  EXPECT_EQ(limit_.limit(), 7);
  for (int i = 1; i < 20; ++i) limit_.OnOverload(kStart + i * AimdLimit::kReaction);
  EXPECT_EQ(limit_.limit(), 2);
}

TEST(RetryPacer, RefusedCallersComeBackOneAfterTheOther) {
  api::RetryPacer pacer;
  EXPECT_EQ(pacer.OnRefused(kStart), api::RetryPacer::kSoonest);
  const absl::Duration second = pacer.OnRefused(kStart);
  EXPECT_EQ(second, api::RetryPacer::kSoonest + absl::Seconds(4 / api::RetryPacer::kRateMin));
  for (int i = 0; i < 10'000; ++i) pacer.OnRefused(kStart);
  EXPECT_EQ(pacer.OnRefused(kStart), api::RetryPacer::kLatest);
  EXPECT_EQ(pacer.OnRefused(kStart + absl::Minutes(1)), api::RetryPacer::kSoonest);
}

TEST(RetryPacer, AFastNodeCallsThemBackSooner) {
  api::RetryPacer pacer;
  for (int i = 0; i <= 8000; ++i) pacer.OnFinished(kStart + i * absl::Microseconds(125));  // 8,000 per second
  const absl::Time now = kStart + absl::Seconds(1);
  const absl::Duration first = pacer.OnRefused(now);
  EXPECT_NEAR(absl::ToDoubleMilliseconds(pacer.OnRefused(now) - first), 0.5, 0.01);
}

}  // namespace
}  // namespace fila
