// A Table in memory, for the simulator and for tests. It can be copied.
#ifndef FILA_SERVER_QUEUE_ROWS_MAP_TABLE_H_
#define FILA_SERVER_QUEUE_ROWS_MAP_TABLE_H_

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/container/btree_map.h"
#include "common/base/invariant.h"
#include "server/queue/rows/table.h"
#include "server/queue/rows/table_rules.h"

namespace fila::queue {

// Breaks an invariant for everything that a node's table refuses or would get wrong.
class MapTable final : public Table {
 public:
  bool Get(std::string_view key, std::string* value) const override {
    CheckKey(key);
    const auto row = rows_.find(key);
    if (row == rows_.end()) return false;
    *value = row->second;
    return true;
  }
  void Put(std::string_view key, std::string_view value) override { Exchange(key, value); }
  void Delete(std::string_view key) override { Take(key); }
  // Like Put and Delete, but return the old value if there was one.
  std::optional<std::string> Exchange(std::string_view key, std::string_view value) {
    CheckWrite(key);
    const auto row = rows_.lower_bound(key);
    if (row != rows_.end() && row->first == key) {
      CheckOverwrite(key);
      return std::exchange(row->second, std::string(value));
    }
    rows_.emplace_hint(row, key, value);
    return std::nullopt;
  }
  std::optional<std::string> Take(std::string_view key) {
    CheckWrite(key);
    const auto row = rows_.find(key);
    if (row == rows_.end()) return std::nullopt;
    std::string value = std::move(row->second);
    rows_.erase(row);
    return value;
  }
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override {
    CheckScan(from, to);
    ScanAnyKinds(from, to, visit);
  }

  using Rows = absl::btree_map<std::string, std::string, std::less<>>;
  const Rows& rows() const { return rows_; }

 private:
  friend class MapSnapshot;

  void CheckWrite(std::string_view key) const {
    CheckKey(key);
    FILA_INVARIANT(scans_ == 0, "a visitor writes");
  }
  void ScanAnyKinds(std::string_view from, std::string_view to, const Visitor& visit) const {
    auto row = rows_.lower_bound(from);
    if (row == rows_.end() || row->first >= to) return;
    ++scans_;
    const auto ended = absl::MakeCleanup([this] { --scans_; });
    // RocksDB reuses the memory of a row after the visit. So this does too, and a view that is kept shows garbage.
    std::string bytes(to);
    for (bool wanted = true; wanted && row != rows_.end() && row->first < to; ++row) {
      bytes.append(row->first).append(row->second);
      const std::string_view copy = std::string_view(bytes).substr(to.size());
      wanted = visit(copy.substr(0, row->first.size()), copy.substr(row->first.size()));
      FILA_INVARIANT(bytes.starts_with(to), "a visitor changes the end of its scan");
      bytes.replace(to.size(), copy.size(), copy.size(), '?');
      bytes.resize(to.size());
    }
  }

  Rows rows_;
  mutable int scans_ = 0;  // in progress
};

// The rows of a MapTable as a node reads them from its disk, for VisitTasks: read-only, and any range can be scanned.
class MapSnapshot final : public Table {
 public:
  explicit MapSnapshot(MapTable table) : table_(std::move(table)) {}

  bool Get(std::string_view key, std::string* value) const override { return table_.Get(key, value); }
  void Put(std::string_view, std::string_view) override { FILA_INVARIANT(false, "a snapshot is read only"); }
  void Delete(std::string_view) override { FILA_INVARIANT(false, "a snapshot is read only"); }
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override {
    table_.ScanAnyKinds(from, to, visit);
  }

 private:
  const MapTable table_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_MAP_TABLE_H_
