// A node's table on RocksDB with a node's options, in a temporary directory. The test decides when rows go to disk.
#ifndef FILA_TESTS_UNIT_DISK_TABLE_H_
#define FILA_TESTS_UNIT_DISK_TABLE_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "server/queue/rows/table.h"

namespace fila::queue::testing {

// A failure of the disk fails the test.
class DiskTable {
 public:
  DiskTable();
  ~DiskTable();
  DiskTable(const DiskTable&) = delete;
  DiskTable& operator=(const DiskTable&) = delete;

  // The LayeredTable. Valid until the database is reopened.
  Table& table();
  // Writes the frozen buffer to disk, if there is one, and freezes the active one.
  void Freeze();
  // Writes the frozen buffer to disk, if there is one.
  void Spill();
  // Writes all rows to disk, and opens the database again.
  void Reopen();
  // Does the next of these, or nothing, so that rows are in each combination of layers in turn. After every 20
  // moves it skips twice as many calls, because some tests make many thousands.
  void MoveRows();
  // From now on, RocksDB does not compact.
  void KeepDeletedRows();
  // As in LayeredTable.
  uint64_t passed() const;
  uint64_t misses() const;
  bool TryView(const std::function<void()>& view) const;
  // Writes all rows to disk, and returns a SnapshotTable of them. It must be gone before the database is reopened.
  std::unique_ptr<Table> Snapshot();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_DISK_TABLE_H_
