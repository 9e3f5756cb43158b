// Passes the state machine's writes to its table and chains a hash over them. Two nodes that made the same writes in
// the same order have the same hash, so any difference shows at once.
//
// It also counts the work. Budgets depend on that, so every node must make the same counted reads.
#ifndef FILA_SERVER_QUEUE_ROWS_LEDGER_H_
#define FILA_SERVER_QUEUE_ROWS_LEDGER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "server/queue/rows/meter.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// Not thread-safe.
class Ledger {
 public:
  explicit Ledger(Table* table) : table_(table), meter_(table) {}

  const Table& table() const { return meter_; }
  // For reads that only some nodes make: to fill a cache, or for a result.
  const Table& uncounted() const { return *table_; }
  bool Get(std::string_view key, std::string* value) const { return meter_.Get(key, value); }
  void Scan(std::string_view from, std::string_view to, const Table::Visitor& visit) const {
    meter_.Scan(from, to, visit);
  }
  void Put(std::string_view key, std::string_view value);
  void Delete(std::string_view key);
  // For the row that contains the hash.
  void PutUnhashed(std::string_view key, std::string_view value) { table_->Put(key, value); }

  // As in Meter.
  void CountRows(uint64_t rows) { meter_.CountRows(rows); }
  const Work& work() const { return meter_.work(); }
  void ResetWork() { meter_.Reset(); }

  uint64_t hash() const { return hash_; }
  void set_hash(uint64_t hash) { hash_ = hash; }

 private:
  Table* table_;
  Meter meter_;
  uint64_t hash_ = 0;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_LEDGER_H_
