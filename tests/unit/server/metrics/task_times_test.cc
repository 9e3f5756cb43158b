// The histograms of how long tasks waited and ran: their buckets, and which queues they remember.
#include "server/metrics/task_times.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>
#include <vector>

namespace fila::metrics {
namespace {

void AddWait(TaskTimes* times, uint32_t queue) { times->Add(std::vector<TaskTime>{{.queue = queue}}); }

QueueReading ReadOnly(TaskTimes* times, uint32_t queue, uint64_t reading) {
  std::vector<QueueReading> shown(1);
  shown[0].number = queue;
  times->Read(reading, shown);
  return shown[0];
}

// Makes a reading that shows only this queue.
uint64_t WaitsOf(TaskTimes* times, uint32_t queue) {
  const std::vector<uint64_t> counts = ReadOnly(times, queue, times->BeginReading()).waited.value().counts;
  return std::accumulate(counts.begin(), counts.end(), uint64_t{0});
}

TEST(TimeHistograms, ABoundBelongsToItsBucketAndTheNextMicrosecondDoesNot) {
  TaskTimes times;
  times.Add(std::vector<TaskTime>{{.queue = 1, .duration_us = 5'000, .tasks = 3},
                                  {.queue = 2, .duration_us = 7},
                                  {.queue = 1, .duration_us = 5'001},
                                  {.queue = 1, .phase = TaskPhase::kRan, .duration_us = 86'400'000'001}});
  const QueueReading read = ReadOnly(&times, 1, times.BeginReading());
  EXPECT_THAT(read.waited.value().counts, ::testing::ElementsAre(3, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0));
  EXPECT_EQ(read.waited.value().sum, 20U);
  EXPECT_EQ(read.ran.value().counts.back(), 1U);
}

TEST(TimeHistograms, AReadingForgetsTheQueuesThatItDoesNotShow) {
  TaskTimes times;
  AddWait(&times, 1);
  AddWait(&times, 2);
  EXPECT_EQ(WaitsOf(&times, 1), 1U);
  EXPECT_EQ(WaitsOf(&times, 1), 1U);
  EXPECT_EQ(WaitsOf(&times, 2), 0U);
}

TEST(TimeHistograms, AQueueThatIsNewerThanTheListKeepsItsTimes) {
  TaskTimes times;
  const uint64_t reading = times.BeginReading();
  AddWait(&times, 2);
  ReadOnly(&times, 1, reading);
  EXPECT_EQ(WaitsOf(&times, 2), 1U);
}

TEST(TimeHistograms, ManyQueuesNeitherFillTheMemoryNorDisplaceOneThatIsShown) {
  TaskTimes times;
  const auto flood = [&times] {
    for (uint32_t queue = 100; queue < 100 + kQueuesCountedMax; ++queue) AddWait(&times, queue);
  };
  flood();
  AddWait(&times, 1);
  EXPECT_EQ(WaitsOf(&times, 1), 0U);
  flood();
  AddWait(&times, 1);
  EXPECT_EQ(WaitsOf(&times, 1), 1U);
}

}  // namespace
}  // namespace fila::metrics
