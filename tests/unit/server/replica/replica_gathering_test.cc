// When the leader holds enqueues for a fuller batch, and how it finds its fastest follower.
#include <gtest/gtest.h>

#include "server/replica/calls/gathering.h"
#include "server/replica/replication/prepare_timer.h"

namespace fila::replica {
namespace {

absl::Time AtMicros(int64_t us) { return absl::UnixEpoch() + absl::Microseconds(us); }

// Has proposed `calls` enqueues of 100 bytes at time 0, and answered them after 500 µs.
Gathering AfterABatchOf(size_t calls, absl::Duration wait_max = absl::Milliseconds(4)) {
  Gathering gathering(wait_max);
  gathering.OnProposed({.index = 1, .calls = calls, .enqueue_bytes = 100 * calls}, AtMicros(0));
  gathering.OnAnswered(1, AtMicros(500));
  return gathering;
}

TEST(Gathering, HoldsTheFirstProducersUntilNearlyAllAreBack) {
  Gathering gathering = AfterABatchOf(16);
  EXPECT_TRUE(gathering.Holds(100, AtMicros(600)));
  EXPECT_TRUE(gathering.Holds(1300, AtMicros(700)));
  EXPECT_FALSE(gathering.Holds(1400, AtMicros(700)));
  EXPECT_EQ(gathering.until(), absl::InfiniteFuture());
}

TEST(Gathering, WaitsOnlyAsLongAsTheLastBatchTook) {
  Gathering gathering = AfterABatchOf(16);
  EXPECT_TRUE(gathering.Holds(100, AtMicros(999)));
  EXPECT_EQ(gathering.until(), AtMicros(1000));
  EXPECT_FALSE(gathering.Holds(100, AtMicros(1000)));
}

TEST(Gathering, NeverHoldsALoneProducer) { EXPECT_FALSE(AfterABatchOf(1).Holds(10, AtMicros(501))); }

TEST(Gathering, NeverHoldsWithoutATimeToWait) {
  EXPECT_FALSE(AfterABatchOf(16, absl::ZeroDuration()).Holds(100, AtMicros(500)));
}

TEST(Gathering, JoinsProducersThatTookTurns) {
  Gathering gathering(absl::Milliseconds(4));
  gathering.OnProposed({.index = 1, .calls = 1, .enqueue_bytes = 100}, AtMicros(0));
  EXPECT_TRUE(gathering.Holds(100, AtMicros(200)));
  gathering.OnAnswered(1, AtMicros(500));
  EXPECT_TRUE(gathering.Holds(100, AtMicros(500)));
  EXPECT_FALSE(gathering.Holds(200, AtMicros(600)));
}

TEST(Gathering, DoesNotWaitForABatchThatIsNeverAnswered) {
  Gathering gathering(absl::Milliseconds(4));
  gathering.OnProposed({.index = 1, .calls = 1, .enqueue_bytes = 100}, AtMicros(0));
  EXPECT_TRUE(gathering.Holds(100, AtMicros(3999)));
  EXPECT_FALSE(gathering.Holds(100, AtMicros(4000)));
}

TEST(Gathering, RarelyDelaysProducersThatDoNotComeBack) {
  Gathering gathering(absl::Milliseconds(4));
  int held = 0;
  for (LogIndex index = 1; index <= 10'000; ++index) {
    const absl::Time now = AtMicros(0) + absl::Seconds(index);
    gathering.OnProposed({.index = index, .calls = 2, .enqueue_bytes = 200}, now);
    gathering.OnAnswered(index, now + absl::Milliseconds(1));
    if (gathering.Holds(100, now + absl::Milliseconds(1))) ++held;
    EXPECT_FALSE(gathering.Holds(100, now + absl::Milliseconds(2)));
  }
  EXPECT_GE(held, 10) << "it still tries now and then";
  EXPECT_LE(held, 20);
}

TEST(Gathering, RarelyDelaysASteadyFlow) {
  constexpr int64_t kTasks = 20'000;
  constexpr int64_t kTasksUntilAnswer = 7;
  Gathering gathering(absl::Milliseconds(4));
  size_t waiting = 0;
  int held = 0;
  for (int64_t task = 1; task <= kTasks; ++task) {  // a batch has the number of its last task
    const absl::Time now = AtMicros(500 * task);
    if (task > kTasksUntilAnswer) gathering.OnAnswered(static_cast<LogIndex>(task - kTasksUntilAnswer), now);
    if (gathering.Holds(100 * ++waiting, now)) {
      ++held;
      continue;
    }
    gathering.OnProposed({.index = static_cast<LogIndex>(task), .calls = waiting, .enqueue_bytes = 100 * waiting}, now);
    waiting = 0;
  }
  EXPECT_LT(held, kTasks / 10);
}

TEST(PrepareTimer, AFollowerThatStopsAnsweringLooksSlowerAndSlower) {
  PrepareTimer timer;
  timer.OnSent(1, AtMicros(0));
  timer.OnPrepared(1, AtMicros(400));
  const absl::Duration usual = timer.Expected(AtMicros(9000));
  EXPECT_GT(usual, absl::ZeroDuration());
  EXPECT_LE(usual, absl::Microseconds(400));
  timer.OnSent(2, AtMicros(10'000));
  timer.OnSent(3, AtMicros(11'000));
  timer.OnPrepared(1, AtMicros(11'000));  // a repeat
  EXPECT_EQ(timer.Expected(AtMicros(13'000)), absl::Milliseconds(3));
}

}  // namespace
}  // namespace fila::replica
