// One queue on one state machine, without a cluster, under all of QueueOracle's checks.
#ifndef FILA_TESTS_SIMULATION_LONE_QUEUE_H_
#define FILA_TESTS_SIMULATION_LONE_QUEUE_H_

#include "server/queue/machine/task_machine.h"
#include "tests/simulation/hold_check.h"
#include "tests/simulation/queue_oracle.h"
#include "tests/unit/machine_helper.h"

namespace fila::sim {

// Not thread-safe.
class LoneQueue {
 public:
  // Applies the command in an entry of its own, this much later than the last one. Throws Violation.
  storage::v1::CommandResult Apply(Micros after, const storage::v1::Command& command) {
    now_us_ += after;
    const Entry entry = log_.Batch(now_us_, {command});
    const queue::EntryResult result = machine_.Apply(entry, queue::Results::kWanted);
    oracle_.Committed(entry, result.results);
    oracle_.CheckCounts(table_);
    oracle_.CheckGroups(table_, machine_.holdings());
    const queue::Hints hints = machine_.TakeHints();
    if (!hints.ready.empty()) hints_.ready = hints.ready;
    hints_.next_due_us = hints.next_due_us;
    oracle_.CheckHints(hints_);
    CheckHolds(table_, entry, PlantedBug::kNone);
    return result.results.at(0);
  }

  const queue::MapTable& table() const { return table_; }

 private:
  QueueOracle oracle_;
  queue::Hints hints_;  // what a leader would know
  queue::MapTable table_;
  queue::TaskMachine machine_{&table_};
  queue::testing::Log log_;
  Micros now_us_ = queue::testing::kStartUs;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_LONE_QUEUE_H_
