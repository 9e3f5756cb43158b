#include "tests/bounded/counted_machine.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace fila::queue::testing {
namespace {

// Twice the budget, and the command that was begun just below that.
constexpr Work kEntryWorkMax = {.rows = 90'000, .bytes = uint64_t{40} << 20};
// Enqueues are never put off, so each of their tasks adds to the bound. One with a key counts twice, because it can
// also cancel a task.
constexpr uint64_t kRowsPerNewTaskMax = 16;
// Every entry writes that row, however little else it does.
constexpr size_t kCountersBytesMax = 200;
constexpr Work kViewWorkMax = {.rows = 40'000, .bytes = uint64_t{20} << 20};

}  // namespace

CountedMachine::CountedMachine(Table* table, const CountedMachine& other) : CountedMachine(table, other.disk_) {
  log_ = other.log_;
  now_us_ = other.now_us_;
}

std::vector<storage::v1::CommandResult> CountedMachine::Run(const std::string& name,
                                                            const std::vector<Command>& commands) {
  Pass(20'000);
  Work bound = kEntryWorkMax;
  const auto allow = [&](const storage::v1::EnqueueCommand& enqueue) {
    for (const auto& task : enqueue.tasks()) bound.rows += kRowsPerNewTaskMax * (task.replace_key().empty() ? 1 : 2);
  };
  for (const Command& command : commands) {
    allow(command.enqueue());
    std::ranges::for_each(command.enqueue_several().parts(), allow);
  }
  const Entry entry = log_.Batch(now_us_, commands);
  EntryResult result;
  Count(name, bound, [&] { result = machine_.Apply(entry, Results::kWanted); });
  machine_.TakeHints();
  std::string key;
  std::string counters;
  meter_.Get(KindKey(RowKind::kMeta, &key), &counters);
  EXPECT_LE(counters.size(), kCountersBytesMax) << name;
  return result.results;
}

void CountedMachine::View(const std::string& name, const std::function<void(const Table&)>& view) {
  for (bool done = false; !done;) Count(name, kViewWorkMax, [&] { done = disk_->TryView([&] { view(meter_); }); });
}

void CountedMachine::Count(const std::string& name, const Work& bound, const std::function<void()>& step) {
  meter_.Reset();
  const uint64_t passed_before = disk_->passed();
  step();
  meter_.CountRows(disk_->passed() - passed_before);
  const Work& work = meter_.work();
  EXPECT_LE(work.rows, bound.rows) << name;
  EXPECT_LE(work.bytes, bound.bytes) << name;
  Work& most = costs_[name];
  most = {.rows = std::max(most.rows, work.rows), .bytes = std::max(most.bytes, work.bytes)};
}

}  // namespace fila::queue::testing
