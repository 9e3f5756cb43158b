#include "server/metrics/queue_choice.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace fila::metrics {
namespace {

QueueReading WaitingQueue(size_t seconds, std::optional<uint32_t> workers) {
  return {.queue = std::to_string(seconds),
          .ready = 1,
          .demand = 1,
          .oldest_age = absl::Seconds(seconds),
          .workers = workers};
}

QueueReading ReplyQueue() {
  QueueReading queue = WaitingQueue(9'999, 0);
  queue.temporary = true;
  return queue;
}

TEST(QueueChoiceTest, TemporaryQueuesGetThePlacesThatAreLeftAndHaveNoAge) {
  QueueChoice choice;
  for (size_t i = 0; i < kQueuesCountedMax; ++i) choice.Add(ReplyQueue());
  EXPECT_FALSE(choice.has_enough());
  choice.Add(WaitingQueue(5, 1));
  const QueuesReading reading = std::move(choice).Finish();
  ASSERT_EQ(reading.shown.size(), kQueuesShownMax);
  EXPECT_EQ(reading.shown.front().queue, "5");
  EXPECT_EQ(reading.hidden, kQueuesCountedMax + 1 - kQueuesShownMax);
  EXPECT_EQ(reading.oldest_age, absl::Seconds(5));
}

TEST(QueueChoiceTest, TheNumberOfTemporaryQueuesHasALimitToo) {
  QueueChoice choice;
  for (size_t i = 0; i < kTemporaryCountedMax; ++i) choice.Add(ReplyQueue());
  EXPECT_TRUE(choice.has_enough());
}

TEST(QueueChoiceTest, FurtherPlacesGoToThoseThatHaveWaitedLongestForAWorker) {
  QueueChoice choice;
  for (size_t i = 0; i < kQueuesShownMax; ++i) choice.Add(WaitingQueue(0, 0));
  for (size_t i = 1; i <= 3 * kUnattendedShownMax; ++i) choice.Add(WaitingQueue(i, 0));
  QueueReading paused = WaitingQueue(1'000, 0);
  paused.leased = 1;
  for (const QueueReading& other : {paused, WaitingQueue(1'001, 1), WaitingQueue(1'002, std::nullopt), ReplyQueue()}) {
    choice.Add(other);
  }
  const QueuesReading reading = std::move(choice).Finish();
  ASSERT_EQ(reading.shown.size(), kQueuesShownMax + kUnattendedShownMax);
  EXPECT_EQ(reading.shown[kQueuesShownMax].queue, "300");
  EXPECT_EQ(reading.shown.back().queue, "201");
  EXPECT_EQ(reading.hidden, 204U);
}

}  // namespace
}  // namespace fila::metrics
