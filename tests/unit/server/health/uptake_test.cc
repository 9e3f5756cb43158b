// Whether workers take what the limits let out.
#include "server/health/uptake.h"

#include <gtest/gtest.h>

#include <vector>

namespace fila::health {
namespace {

using absl::Milliseconds;

constexpr absl::Time kBacklogBegins = absl::FromUnixSeconds(1'800'000'000);

struct Beat {
  absl::Duration lasts;
  uint64_t offered = 0;
  uint64_t leased = 0;                                    // by the entry that begins it
  absl::Duration rate_allows = absl::InfiniteDuration();  // after its beginning
};

// Repeats the beats for five minutes. Returns the share of the looks in the last three that find the workers behind.
double ShareOfLooksBehind(const std::vector<Beat>& beats) {
  Uptake uptake(kBacklogBegins);
  uint64_t backlog = 100'000'000;
  double looks = 0;
  double behind = 0;
  for (absl::Time now = kBacklogBegins; now < kBacklogBegins + absl::Minutes(5);) {
    for (const Beat& beat : beats) {
      backlog -= beat.leased;
      uptake.Add({.tasks = beat.offered, .backlog = backlog, .next = now + beat.rate_allows}, now);
      now += beat.lasts;
      if (now < kBacklogBegins + absl::Minutes(2)) continue;
      ++looks;
      if (uptake.BehindFor(now) > absl::ZeroDuration()) ++behind;
    }
  }
  return behind / looks;
}

TEST(Uptake, WorkersAreBehindALimitThatTheyNeverReach) {
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(500), 9, 1}, {Milliseconds(2), 10}}), 1);
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(10), 92, 8}, {Milliseconds(2), 100}}), 1);
}

TEST(Uptake, TheyAreBehindARateThatEachDeliveryUsesUpForAMoment) {
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(500), 0, 1, Milliseconds(200)}, {Milliseconds(2), 1}}), 1);
}

TEST(Uptake, TheyKeepUpWithALimitThatHasRoomForMoments) {
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(1), 0, 4}, {Milliseconds(5), 4}}), 0);
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(202), 0, 1, Milliseconds(200)}}), 0);
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(2), 30, 30}}), 0) << "new room with each lease";
  EXPECT_EQ(ShareOfLooksBehind({{absl::Seconds(30), 0, 4}, {absl::Seconds(1), 4}}), 0) << "workers that poll";
}

TEST(Uptake, TheyKeepUpWithWavesOfTasksIfTheyAreIdleBetweenThem) {
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(600), 80, 20}, {Milliseconds(400), 0, 80, Milliseconds(399)}}), 0);
  EXPECT_EQ(ShareOfLooksBehind({{Milliseconds(950), 80, 20}, {Milliseconds(50), 0, 80, Milliseconds(49)}}), 1);
}

TEST(UptakeBook, ALookCorrectsAnOfferAndAnEmptyQueueIsForgotten) {
  UptakeBook book;
  api::QueueStats stats;
  stats.queue = "q";
  stats.demand = stats.demand_now = 5;
  const auto after = [](int minutes) { return kBacklogBegins + absl::Minutes(minutes); };
  EXPECT_EQ(book.Look(stats, after(0)), absl::InfiniteDuration());
  book.Add("q", {.tasks = 5, .backlog = 50}, after(0));
  EXPECT_EQ(book.Look(stats, after(2)), absl::Minutes(2));
  stats.leased = 5;
  EXPECT_EQ(book.Look(stats, after(3)), absl::ZeroDuration());
  stats.leased = 4;
  EXPECT_EQ(book.Look(stats, after(4)), absl::ZeroDuration());
  book.Add("q", {.tasks = 5, .backlog = 50}, after(4));
  book.Add("q", {}, after(6));
  book.Add("q", {.tasks = 5, .backlog = 50}, after(6));
  EXPECT_EQ(book.Look(stats, after(7)), absl::Minutes(1));
}

}  // namespace
}  // namespace fila::health
