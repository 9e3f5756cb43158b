#include "tests/unit/server/queue/mirrored_table.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "server/queue/rows/rows.h"

namespace fila::queue::testing {

MirroredTable::~MirroredTable() { CompareAllRows(); }

bool MirroredTable::Get(std::string_view key, std::string* value) const {
  std::string in_map;
  const bool expected = map_.Get(key, &in_map);
  const std::string name(key);  // `key` can be a view of *value
  const bool found = disk_->table().Get(name, value);
  EXPECT_TRUE(found == expected && (!found || *value == in_map)) << "row " << ::testing::PrintToString(name);
  return found;
}

void MirroredTable::Put(std::string_view key, std::string_view value) {
  map_.Put(key, value);
  disk_->table().Put(key, value);
  // The counters are the last row that an entry writes.
  if (key.front() == static_cast<char>(RowKind::kMeta)) disk_->MoveRows();
}

void MirroredTable::Delete(std::string_view key) {
  map_.Delete(key);
  disk_->table().Delete(key);
}

// The visitor runs once, on the stand-in, which checks what it does. The node's table must then give the same rows.
void MirroredTable::Scan(std::string_view from, std::string_view to, const Visitor& visit) const {
  const std::string first(from);
  std::vector<std::pair<std::string, std::string>> in_map;
  bool wanted = true;
  map_.Scan(from, to, [&](std::string_view key, std::string_view value) {
    in_map.emplace_back(key, value);
    wanted = visit(key, value);
    return wanted;
  });
  std::vector<std::pair<std::string, std::string>> on_disk;
  disk_->table().Scan(first, to, [&](std::string_view key, std::string_view value) {
    on_disk.emplace_back(key, value);
    return wanted || on_disk.size() < in_map.size();
  });
  EXPECT_EQ(on_disk, in_map) << "scan from " << ::testing::PrintToString(first);
}

void MirroredTable::Clear() {
  CompareAllRows();
  map_ = MapTable();
  disk_ = std::make_unique<DiskTable>();
}

void MirroredTable::CompareAllRows() {
  std::string key;
  std::string bytes;
  const MetaRow meta = map_.Get(KindKey(RowKind::kMeta, &key), &bytes) ? DecodeMeta(bytes) : MetaRow();
  std::string from;
  std::string to;
  DueKey(RowKind::kForgetDue, 0, 0, &from);
  DueKey(RowKind::kForgetDue, meta.forgotten_until_us(), 0, &to);
  MapTable::Rows on_disk;
  Snapshot()->Scan("", "\xff", [&](std::string_view row, std::string_view value) {
    // The store drops whole files of these rows, which can bring back older ones. Nothing reads them again.
    if (row < from || row >= to) on_disk.emplace(row, value);
    return true;
  });
  EXPECT_EQ(on_disk, map_.rows());
}

}  // namespace fila::queue::testing
