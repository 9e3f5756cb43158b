// A writable table in memory on top of a read-only one.
#ifndef FILA_SERVER_STORE_TABLES_OVERLAY_TABLE_H_
#define FILA_SERVER_STORE_TABLES_OVERLAY_TABLE_H_

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/queue/rows/table.h"

namespace fila::store {

// Not thread-safe. `base` must outlive it; null means an empty table.
class OverlayTable final : public queue::Table {
 public:
  using Written = std::map<std::string, std::optional<std::string>, std::less<>>;  // nullopt: deleted

  explicit OverlayTable(const queue::Table* base) : base_(base) {}

  bool Get(std::string_view key, std::string* value) const override;
  void Put(std::string_view key, std::string_view value) override;
  void Delete(std::string_view key) override;
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override;

  // After this, the table is its base again.
  Written TakeWritten() { return std::exchange(written_, {}); }

 private:
  const queue::Table* base_;
  Written written_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_TABLES_OVERLAY_TABLE_H_
