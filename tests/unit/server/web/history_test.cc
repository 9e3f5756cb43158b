// The last day, as the web page shows them.
#include "server/web/history.h"

#include <gtest/gtest.h>

namespace fila::web {
namespace {

constexpr NodeId kOne{1}, kTwo{2};

absl::Time At(int seconds) { return absl::UnixEpoch() + absl::Seconds(seconds); }

TEST(History, RatesAreThoseBetweenTwoSamples) {
  History history;
  history.Add(At(0), {.enqueued = 100, .failed = 7});
  history.Add(At(5), {.enqueued = 150, .failed = 8, .tasks = 3});
  const Recent recent = history.Read();
  ASSERT_EQ(recent.samples.size(), 1u);
  EXPECT_EQ(recent.samples[0].enqueued, 10);
  EXPECT_EQ(recent.samples[0].failed, 0.2);
  EXPECT_EQ(recent.samples[0].tasks, 3u);
  for (int i = 2; i < 1000; ++i) history.Add(At(5 * i), {});
  EXPECT_EQ(history.Read().samples.size(), kSamplesMax);
}

TEST(History, AShortSpikeKeepsItsHeightForADay) {
  constexpr int kDay = 24 * 3600;
  History history;
  history.Add(At(0), {});
  history.Add(At(5), {.failed = 500, .tasks = 9});
  for (int second = 10; second <= kDay; second += 5) history.Add(At(second), {.failed = 510});
  const Minute first = history.ReadDay().front();
  EXPECT_EQ(first.peak.time, At(0));
  EXPECT_EQ(first.peak.failed, 100);
  EXPECT_EQ(first.peak.tasks, 9u);
  EXPECT_EQ(first.failed_attempts, 510u);
  history.Add(At(kDay + 60), {.failed = 510});
  EXPECT_EQ(history.ReadDay().size(), kMinutesMax);
  EXPECT_EQ(history.ReadDay().front().peak.failed, 0);
}

TEST(History, TheDayGoesOnWhenTheClockIsSetBack) {
  History history;
  for (const int second : {0, 5, 7200, 60, 65}) history.Add(At(second), {});
  ASSERT_EQ(history.ReadDay().size(), 2u);
  EXPECT_EQ(history.ReadDay().back().peak.time, At(60));
}

TEST(History, AnOutageEndsWithTheNextLeader) {
  History history;
  history.SetLeader(At(0), kNoNode, At(0));
  history.SetLeader(At(1), kOne, At(1));
  EXPECT_TRUE(history.Read().outages.empty()) << "a node that starts has missed nothing";
  history.SetLeader(At(10), kNoNode, At(10));
  history.SetLeader(At(11), kNoNode, At(11));
  EXPECT_FALSE(history.Read().outages[0].length.has_value());
  history.SetLeader(At(12), kTwo, At(12));
  history.SetLeader(At(13), kTwo, At(13));
  const Recent recent = history.Read();
  ASSERT_EQ(recent.outages.size(), 1u);
  EXPECT_EQ(recent.outages[0].length, absl::Seconds(2));
  EXPECT_EQ(recent.outages[0].leader, kTwo);
}

TEST(History, AnOutageBeginsWhenTheLeaderFailedNotWhenThatWasNoticed) {
  History history;
  history.SetLeader(At(1), kOne, absl::UnixEpoch());
  history.SetLeader(At(13), kNoNode, At(10));
  history.SetLeader(At(14), kTwo, At(10));
  history.SetLeader(At(25), kOne, At(20));  // a node that was frozen learns of both at once
  history.SetLeader(At(30), kTwo, absl::InfinitePast());
  const Recent recent = history.Read();
  ASSERT_EQ(recent.outages.size(), 3u);
  EXPECT_EQ(recent.outages[2].start, At(10));
  EXPECT_EQ(recent.outages[2].length, absl::Seconds(4));
  EXPECT_EQ(recent.outages[1].length, absl::Seconds(5));
  EXPECT_EQ(recent.outages[0].start, At(25)) << "a leader can't fail before it leads";
  EXPECT_EQ(recent.outages_since, At(1));
}

TEST(History, AHandoverIsAnOutageWithoutLength) {
  History history;
  for (int i = 0; i < 100; ++i) history.SetLeader(At(i), i % 2 == 0 ? kOne : kTwo, At(i));
  const Recent recent = history.Read();
  EXPECT_EQ(recent.outages.size(), kOutagesMax);
  EXPECT_EQ(recent.outages[0].length, absl::ZeroDuration());
  EXPECT_EQ(recent.outages[0].start, At(99));
  EXPECT_EQ(recent.outages_since, At(50));
}

}  // namespace
}  // namespace fila::web
