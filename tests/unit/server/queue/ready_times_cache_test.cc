#include "server/queue/views/ready_times_cache.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/rows/meter.h"
#include "server/queue/views/views.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::queue::testing {
namespace {

TEST(ReadyTimesCacheTest, OnlyAQueueThatHasChangedIsSearchedAgain) {
  MapTable table;
  TaskMachine machine(&table);
  Log log;
  ReadyTimesCache cache;
  const auto add = [&](const std::string& queue, int first) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = first; i < first + 50; ++i) tasks.emplace_back(Task(std::to_string(i))).set_group(std::to_string(i));
    machine.Apply(log.Batch(kStartUs, {EnqueueTasks(tasks, queue)}), Results::kNone);
    cache.ForgetChanged(machine.TakeHints());
  };
  const auto rows_read = [&](const std::string& queue) {
    const Meter meter(static_cast<const Table&>(table));
    EXPECT_EQ(ReadQueue(meter, queue, &cache).value().longest_ready_us, kStartUs);
    return meter.work().rows;
  };
  add("calm", 0);
  add("busy", 0);
  EXPECT_GT(rows_read("calm"), 50U);
  EXPECT_GT(rows_read("busy"), 50U);
  add("busy", 50);
  EXPECT_EQ(rows_read("calm"), 3U) << "its counts, its settings, and whether retries are counted";
  EXPECT_GT(rows_read("busy"), 100U);
}

}  // namespace
}  // namespace fila::queue::testing
