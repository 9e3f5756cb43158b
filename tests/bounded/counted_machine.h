// A task state machine on RocksDB that counts all its work: also what fills its caches, and the deleted rows it passes.
#ifndef FILA_TESTS_BOUNDED_COUNTED_MACHINE_H_
#define FILA_TESTS_BOUNDED_COUNTED_MACHINE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/meter.h"
#include "tests/unit/server/queue/disk_table.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::queue::testing {

// The work of each step, by its name. If several have the same name, the most.
using Costs = std::map<std::string, Work>;

// Fails the test for each entry or view whose work passes the bounds.
class CountedMachine {
 public:
  // `table` is that of `disk`, or lies on top of it.
  CountedMachine(Table* table, const DiskTable* disk) : disk_(disk), meter_(table), machine_(&meter_) {}
  // Goes on from where `other` is, as after a restart.
  CountedMachine(Table* table, const CountedMachine& other);

  // Applies one entry, 20 ms after the last.
  std::vector<storage::v1::CommandResult> Run(const std::string& name, const std::vector<Command>& commands);
  void View(const std::string& name, const std::function<void(const Table&)>& view);
  void Pass(int64_t span_us) { now_us_ += span_us; }

  // For lookups. A scan would teach the table where deleted rows are, and so hide their cost.
  const Table& table() const { return meter_; }
  const LeaseIndex& lease_index() const { return machine_.lease_index(); }
  const Costs& costs() const { return costs_; }

 private:
  void Count(const std::string& name, const Work& bound, const std::function<void()>& step);

  const DiskTable* disk_;
  Meter meter_;
  TaskMachine machine_;
  Log log_;
  int64_t now_us_ = kStartUs;
  Costs costs_;
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_BOUNDED_COUNTED_MACHINE_H_
