// What a delivery costs in scans, with few groups and with more than a node keeps in memory. A scan of a node's table
// costs as much as all other work for a task.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"
#include "tests/bounded/commands.h"

namespace fila::queue::testing {
namespace {

constexpr int kTasksOfGroup = 8;
constexpr int kAtOnce = 500;

struct Scans {
  double scans = 0;
  double ready_rows = 0;  // that they have read
};

class ScanCounter final : public Table {
 public:
  bool Get(std::string_view key, std::string* value) const override { return table_.Get(key, value); }
  void Put(std::string_view key, std::string_view value) override { table_.Put(key, value); }
  void Delete(std::string_view key) override { table_.Delete(key); }
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override {
    ++counted_.scans;
    table_.Scan(from, to, [&](std::string_view key, std::string_view value) {
      if (key.front() == static_cast<char>(RowKind::kReturned)) ++counted_.ready_rows;
      return visit(key, value);
    });
  }

  Scans TakeCounts() { return std::exchange(counted_, {}); }

 private:
  MapTable table_;
  mutable Scans counted_;
};

// Each delivery closes its group for 50 ms. The machine is restarted before the first, so it begins with empty caches.
Scans PerDelivery(int groups) {
  ScanCounter table;
  auto machine = std::make_unique<TaskMachine>(&table);
  Log log;
  int64_t now_us = kStartUs;
  const auto run = [&](const Command& command) {
    const EntryResult result = machine->Apply(log.Batch(now_us += 10'000, {command}), Results::kWanted);
    machine->TakeHints();
    return result.results.at(0);
  };
  const int tasks = groups * kTasksOfGroup;
  for (int first = 0; first < tasks; first += kAtOnce) {
    std::vector<storage::v1::TaskToAdd> batch;
    for (int i = first; i < first + kAtOnce; ++i) {
      batch.emplace_back(Task(absl::StrFormat("%036d", i))).set_group(std::to_string(i % groups));
    }
    run(EnqueueTasks(batch));
  }
  run(RateOfEachGroup(20'000));
  machine = std::make_unique<TaskMachine>(&table);
  table.TakeCounts();
  for (int left = tasks, calls = 0; left > 0 && ++calls < tasks;) {
    Command ack;
    const storage::v1::LeaseOutcome leased = run(LeaseUpTo(kAtOnce)).lease();
    for (const auto& task : leased.tasks()) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
    left -= run(ack).update().updates_size();
  }
  EXPECT_EQ(FindQueue(table, "q").value().tasks(), 0U);
  const Scans counted = table.TakeCounts();
  return {.scans = counted.scans / tasks, .ready_rows = counted.ready_rows / tasks};
}

TEST(ScansPerDelivery, AreFewWithFewGroups) {
  const Scans found = PerDelivery(2'000);
  EXPECT_LE(found.scans, 0.2);
  EXPECT_LE(found.ready_rows, 1.1);
}

TEST(ScansPerDelivery, GrowSlowlyBeyondTheCacheAndReadEachRowOnce) {
  const Scans found = PerDelivery(30'000);
  EXPECT_LE(found.scans, 0.7);
  EXPECT_LE(found.ready_rows, 1.1);
}

}  // namespace
}  // namespace fila::queue::testing
