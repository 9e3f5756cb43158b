// A task state machine on a node's table and its stand-in at once, with a clock that the test controls.
#ifndef FILA_TESTS_UNIT_MACHINE_FIXTURE_H_
#define FILA_TESTS_UNIT_MACHINE_FIXTURE_H_

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "server/queue/views/views.h"
#include "tests/unit/server/queue/machine_helper.h"
#include "tests/unit/server/queue/mirrored_table.h"

namespace fila::queue::testing {

using storage::v1::CommandResult;
using storage::v1::LeasedTaskOutcome;
using storage::v1::LeaseOutcome;

class MachineFixture : public ::testing::Test {
 protected:
  std::vector<CommandResult> Run(const std::vector<Command>& commands) {
    const Entry entry = log_.Append(EntryKind::kBatch, now_us_, BatchOf(commands, rules_version_));
    return machine_->Apply(entry, Results::kWanted).results;
  }
  CommandResult RunOne(const Command& command) {
    std::vector<CommandResult> results = Run({command});
    EXPECT_EQ(results.size(), 1U);
    return results.at(0);
  }
  void Barrier(int64_t lease_floor_us) { machine_->Apply(log_.Barrier(now_us_, lease_floor_us), Results::kWanted); }
  void Pass(int64_t span_us) { now_us_ += span_us; }
  // An entry without commands, which only handles what is due.
  void Tick() { Run({}); }

  // Changes settings of a queue.
  template <typename Change>
  void Configure(const Change& change, const std::string& queue = "q") {
    Command command;
    command.mutable_configure_queue()->set_queue(queue);
    command.mutable_configure_queue()->set_call(++changes_);
    change(command.mutable_configure_queue()->mutable_settings());
    Run({command});
  }

  LeaseOutcome Take(uint32_t tasks_max, const std::string& request_id = "", const std::string& worker_id = "w") {
    return RunOne(LeaseUpTo(tasks_max, request_id, worker_id)).lease();
  }
  LeasedTaskOutcome TakeOne(const std::string& worker_id = "w") {
    const LeaseOutcome outcome = Take(1, "", worker_id);
    EXPECT_EQ(outcome.tasks_size(), 1);
    return outcome.tasks_size() == 1 ? outcome.tasks(0) : LeasedTaskOutcome();
  }
  storage::v1::LeaseStatus Status(const Command& command) { return RunOne(command).update().updates(0).status(); }
  QueueCounts Counts(const std::string& queue = "q") { return ReadQueue(table_, queue).value(); }
  void Restart() { machine_ = std::make_unique<TaskMachine>(&table_); }

  static std::vector<std::string> Ids(const LeaseOutcome& outcome) {
    std::vector<std::string> ids;
    for (const LeasedTaskOutcome& task : outcome.tasks()) ids.push_back(task.task_id());
    return ids;
  }
  static std::vector<storage::v1::EnqueueExceptionKind> Exceptions(const CommandResult& result) {
    std::vector<storage::v1::EnqueueExceptionKind> kinds;
    for (const auto& exception : result.enqueue().exceptions()) kinds.push_back(exception.kind());
    return kinds;
  }

  MirroredTable table_;
  Log log_;
  int64_t now_us_ = kStartUs;
  uint32_t changes_ = 0;
  uint32_t rules_version_ = kApplyVersion;  // that Run names
  std::unique_ptr<TaskMachine> machine_ = std::make_unique<TaskMachine>(&table_);
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_MACHINE_FIXTURE_H_
