// A node's table and its stand-in side by side. The test fails as soon as a read finds them different.
#ifndef FILA_TESTS_UNIT_MIRRORED_TABLE_H_
#define FILA_TESTS_UNIT_MIRRORED_TABLE_H_

#include <memory>
#include <string>
#include <string_view>

#include "server/queue/rows/map_table.h"
#include "tests/unit/server/queue/disk_table.h"

namespace fila::queue::testing {

// The node's buffer is as small as can be: rows move towards the disk after each log entry.
class MirroredTable final : public Table {
 public:
  MirroredTable() = default;
  ~MirroredTable() override;
  MirroredTable(const MirroredTable&) = delete;
  MirroredTable& operator=(const MirroredTable&) = delete;

  bool Get(std::string_view key, std::string* value) const override;
  void Put(std::string_view key, std::string_view value) override;
  void Delete(std::string_view key) override;
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override;

  const MapTable::Rows& rows() const { return map_.rows(); }
  // The rows as a node reads them for VisitTasks. The result must be gone before the next write.
  std::unique_ptr<Table> Snapshot() { return disk_->Snapshot(); }
  // Starts again without rows.
  void Clear();

 private:
  void CompareAllRows();

  MapTable map_;
  std::unique_ptr<DiskTable> disk_ = std::make_unique<DiskTable>();
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_MIRRORED_TABLE_H_
