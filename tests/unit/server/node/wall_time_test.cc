// Rule 17: dates, the majority's clock, and catch-ups of cluster time.
#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "common/proto/proto_time.h"
#include "server/node/base/dates.h"
#include "server/node/clocks/clock_agreement.h"
#include "server/queue/views/clock_views.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing::clocks {
namespace {

constexpr int64_t kNightUs = 14 * 3600 * kSecondUs;

// In seconds. An empty lag stands for a node that is down.
std::optional<int64_t> Agreed(const std::vector<std::optional<int>>& lags, int recorded = 0) {
  v1::GetClusterStatusResponse status;
  status.set_leader_id(1);
  for (const std::optional<int> lag : lags) {
    v1::Member* voter = status.add_members();
    voter->set_reachable(lag.has_value());
    *voter->mutable_clock_offset() = ToProto(absl::Seconds(-lag.value_or(900)));
  }
  const std::optional<int64_t> lag_us = node::AgreedLagUs(status, recorded * kSecondUs);
  return lag_us ? std::optional(*lag_us / kSecondUs) : std::nullopt;
}

TEST(AgreedLag, NeedsAMajorityOfCloseClocks) {
  EXPECT_EQ(Agreed({900}), 900);
  EXPECT_EQ(Agreed({900, 0, 0}), 0);
  EXPECT_EQ(Agreed({-900, 0, 0}), 0);
  EXPECT_EQ(Agreed({0, 905, 900}), 900);
  EXPECT_EQ(Agreed({900, 900, 0, 0, 0}), 0);
  EXPECT_EQ(Agreed({30, 0, std::nullopt}), 0);
  EXPECT_EQ(Agreed({870, 900, std::nullopt}, 900), 900);
  EXPECT_EQ(Agreed({900, 0, std::nullopt}), std::nullopt);
  EXPECT_EQ(Agreed({900, std::nullopt, std::nullopt}), std::nullopt);
  EXPECT_EQ(Agreed({0, 900, 1800}), std::nullopt);
}

class ClockChanges : public MachineFixture {
 protected:
  node::Dates dates() const { return node::Dates(ReadClock(table_)); }

  Command Lag(int64_t lag_us) const {
    Command command;
    command.mutable_clock()->set_seen_revision(dates().revision());
    command.mutable_clock()->set_from_us(now_us_);
    command.mutable_clock()->set_lag_us(lag_us);
    return command;
  }
  // A second later, the clocks get this lag. Returns that moment.
  int64_t SetClocks(int64_t lag_us) {
    Pass(kSecondUs);
    EXPECT_TRUE(RunOne(Lag(lag_us)).clock());
    return now_us_;
  }
  // Takes a second.
  Command CatchUp(int64_t lag_us) {
    Pass(kSecondUs);
    Command command = Lag(lag_us);
    command.mutable_clock()->set_catch_up(true);
    EXPECT_TRUE(RunOne(command).clock());
    EXPECT_FALSE(RunOne(command).clock());
    Restart();
    EXPECT_EQ(machine_->TakeHints().catch_up_us, now_us_ + lag_us);
    Pass(lag_us);
    Tick();
    EXPECT_EQ(machine_->TakeHints().catch_up_us, 0);
    return command;
  }
  void ExpectLeaseEndsIn(int64_t span_us) {
    Pass(span_us - 1);
    Tick();
    EXPECT_EQ(Counts().leased, 1U);
    Pass(1);
    Tick();
    EXPECT_EQ(Counts().leased, 0U);
  }
};

TEST_F(ClockChanges, EachMomentKeepsItsDateThroughACatchUp) {
  const int64_t morning_us = SetClocks(kNightUs);
  for (const bool caught_up : {false, true}) {
    if (caught_up) CatchUp(kNightUs);
    EXPECT_EQ(dates().ToWall(0), 0);
    EXPECT_EQ(dates().ToWall(morning_us - 1), morning_us - 1);
    EXPECT_EQ(dates().ToWall(morning_us), morning_us + kNightUs);
    EXPECT_EQ(dates().ToCluster(morning_us + kNightUs / 2), morning_us);
    for (const int64_t us : {kStartUs, morning_us, now_us_ + 5}) EXPECT_EQ(dates().ToCluster(dates().ToWall(us)), us);
    EXPECT_EQ(dates().AgeUs(kStartUs, now_us_), caught_up ? kNightUs + 2 * kSecondUs : kSecondUs);
    EXPECT_EQ(dates().AgeUs(morning_us, now_us_), caught_up ? kSecondUs : 0);
  }
  EXPECT_EQ(dates().ToWall(now_us_), now_us_);
}

TEST_F(ClockChanges, DatesFromClocksThatWereAheadAreCorrected) {
  const int64_t mistake_us = SetClocks(kNightUs);
  SetClocks(0);
  EXPECT_EQ(dates().ToWall(mistake_us), mistake_us);
  SetClocks(-kNightUs);
  EXPECT_EQ(dates().ToWall(kStartUs), kStartUs - kNightUs);
  SetClocks(0);
  EXPECT_EQ(dates().ToWall(kStartUs), kStartUs) << "setting the clocks back for a while spoils no earlier date";
}

TEST_F(ClockChanges, AnEmptyFirstSpanMeansThatTheLagIsOfUnknownAge) {
  Command mark;
  mark.mutable_clock();
  EXPECT_TRUE(RunOne(mark).clock());
  SetClocks(kNightUs);
  EXPECT_EQ(dates().BehindSinceUs(), 0);
  EXPECT_EQ(dates().ToWall(kStartUs), kStartUs);
  CatchUp(kNightUs);
  const int64_t morning_us = SetClocks(kNightUs);
  EXPECT_EQ(dates().BehindSinceUs(), morning_us);
}

TEST_F(ClockChanges, ALeaseKeepsWhatItHadLeftWhateverTheStep) {
  Run({Enqueue({"a"})});
  for (const int64_t step_us : {5 * kSecondUs, 50 * kSecondUs, kNightUs}) {
    Run({LeaseUpTo(1, "", "w", 60 * kSecondUs)});
    CatchUp(step_us);
    CatchUp(step_us);
    ExpectLeaseEndsIn(58 * kSecondUs);
  }
}

TEST_F(ClockChanges, SkippedTimeDoesNotCountTowardsATimeLimit) {
  Run({Enqueue({"a"})});
  Configure([](auto* settings) { settings->set_time_limit_us(100 * kSecondUs); });
  const uint64_t token = TakeOne().token();
  CatchUp(kNightUs);
  Run({Extend("a", token, 500 * kSecondUs)});
  ExpectLeaseEndsIn(99 * kSecondUs);
}

TEST_F(ClockChanges, OlderRulesAndLateCopiesChangeNothing) {
  rules_version_ = kApplyVersionOfClockChanges - 1;
  EXPECT_FALSE(RunOne(Lag(kNightUs)).clock());
  rules_version_ = kApplyVersion;
  EXPECT_FALSE(RunOne(CatchUp(kNightUs)).clock());
}

TEST_F(ClockChanges, OnlyTheNewestSpansAreKept) {
  for (int i = 1; i <= kClockSpansMax + 5; ++i) SetClocks(i * kNightUs);
  EXPECT_EQ(ReadClock(table_).spans_size(), kClockSpansMax);
  EXPECT_EQ(dates().lag_us(), (kClockSpansMax + 5) * kNightUs);
}

TEST_F(ClockChanges, ThePreviewCountsWhatThenBecomesDue) {
  for (int i = 0; i < 2500; ++i) Run({EnqueueTasks({DelayedTask(std::to_string(i), kNightUs / 2)})});
  SetClocks(kNightUs / 2);
  Run({EnqueueTasks({DelayedTask("early", kNightUs / 2), DelayedTask("far", 2 * kNightUs)})});
  SetClocks(kNightUs);
  CatchUpPreview preview({.behind_since_us = dates().BehindSinceUs(), .until_us = now_us_ + kNightUs});
  while (!preview.complete()) preview.CountMore(table_);
  EXPECT_EQ(preview.queues().at("q").due, 2501U);
  EXPECT_EQ(preview.queues().at("q").due_early, 1U);
  CatchUp(kNightUs);
  for (int i = 0; i < 3; ++i) Tick();
  EXPECT_EQ(Counts().ready, 2501U);
}

}  // namespace
}  // namespace fila::queue::testing::clocks
