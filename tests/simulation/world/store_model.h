// A node's task state: the production TaskMachine on a table in memory. A crash resets it to the last flush, as in
// RocksDB without its write-ahead log.
#ifndef FILA_TESTS_SIMULATION_WORLD_STORE_MODEL_H_
#define FILA_TESTS_SIMULATION_WORLD_STORE_MODEL_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"

namespace fila::sim {

// Remembers the old value for each change since the last flush. So flushes cost nothing, and only crashes do.
struct LiveTable final : queue::Table {
  struct Change {
    std::string key;
    std::optional<std::string> before;
  };

  bool Get(std::string_view key, std::string* value) const override { return rows.Get(key, value); }
  void Put(std::string_view key, std::string_view value) override {
    changes.push_back({std::string(key), rows.Exchange(key, value)});
  }
  void Delete(std::string_view key) override { changes.push_back({std::string(key), rows.Take(key)}); }
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override {
    rows.Scan(from, to, visit);
  }

  void UndoChanges() {
    for (; !changes.empty(); changes.pop_back()) {
      const Change& change = changes.back();
      if (change.before.has_value()) {
        rows.Put(change.key, *change.before);
      } else {
        rows.Delete(change.key);
      }
    }
  }

  queue::MapTable rows;
  std::vector<Change> changes;
};

// kSomeRows: it can't be copied. kUnusable: it can't apply or be opened either.
enum class StateDamage : uint8_t { kNone, kSomeRows, kUnusable };

class StoreModel {
 public:
  explicit StoreModel(PlantedBug bug) : planted_bug_(bug) { Open(); }

  // Called when a process starts. Undoes everything since the last flush.
  void Open() {
    live_.UndoChanges();
    machine_ = std::make_unique<queue::TaskMachine>(&live_, planted_bug_);
  }
  void Flush() { live_.changes.clear(); }
  // What is on disk.
  queue::MapTable Flushed() const {
    LiveTable table;
    table.rows = live_.rows;
    table.changes = live_.changes;
    table.UndoChanges();
    return std::move(table.rows);
  }
  // Replaces the state, also on disk.
  void Install(queue::MapTable state) {
    damage_ = StateDamage::kNone;
    live_.rows = std::move(state);
    live_.changes.clear();
    Open();
  }

  void Damage(StateDamage damage) { damage_ = std::max(damage_, damage); }
  StateDamage damage() const { return damage_; }

  queue::TaskMachine& machine() { return *machine_; }
  const queue::TaskMachine& machine() const { return *machine_; }
  const queue::MapTable& table() const { return live_.rows; }

 private:
  const PlantedBug planted_bug_;
  LiveTable live_;
  StateDamage damage_ = StateDamage::kNone;
  std::unique_ptr<queue::TaskMachine> machine_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_STORE_MODEL_H_
