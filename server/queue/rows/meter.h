// Counts the work of a log entry or a view, so that it can stop at a budget (docs/internals/task-rules.md, rule 18).
#ifndef FILA_SERVER_QUEUE_ROWS_METER_H_
#define FILA_SERVER_QUEUE_ROWS_METER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "server/queue/rows/table.h"

namespace fila::queue {

struct Work {
  bool Reaches(const Work& budget) const { return rows >= budget.rows || bytes >= budget.bytes; }
  friend Work operator+(const Work& a, const Work& b) { return {.rows = a.rows + b.rows, .bytes = a.bytes + b.bytes}; }
  friend Work operator-(const Work& a, const Work& b) { return {.rows = a.rows - b.rows, .bytes = a.bytes - b.bytes}; }
  friend Work operator*(uint64_t times, const Work& a) { return {.rows = times * a.rows, .bytes = times * a.bytes}; }
  friend bool operator==(const Work&, const Work&) = default;

  uint64_t rows = 0;   // read, written or deleted
  uint64_t bytes = 0;  // of their values
};

// For one entry, or one page of a view. It is part of the rules for applying: a change needs a new apply version.
inline constexpr Work kBudget = {.rows = 32'000, .bytes = uint64_t{16} << 20};

// A table that counts what passes through it. It sees no deleted rows, so equal calls count the same on every node.
// Not thread-safe.
class Meter final : public Table {
 public:
  explicit Meter(Table* table) : read_(table), written_(table) {}
  // For a view, which must not write.
  explicit Meter(const Table& table) : read_(&table) {}

  bool Get(std::string_view key, std::string* value) const override {
    const bool found = read_->Get(key, value);
    Count(found ? value->size() : 0);
    return found;
  }
  void Put(std::string_view key, std::string_view value) override {
    Count(value.size());
    written_->Put(key, value);
  }
  void Delete(std::string_view key) override {
    Count(0);
    written_->Delete(key);
  }
  void Scan(std::string_view from, std::string_view to, const Visitor& visit) const override {
    read_->Scan(from, to, [this, &visit](std::string_view key, std::string_view value) {
      Count(value.size());
      return visit(key, value);
    });
  }

  // Counts rows that only some nodes read, in a way that all can.
  void CountRows(uint64_t rows) { work_.rows += rows; }
  const Work& work() const { return work_; }
  void Reset() { work_ = {}; }

 private:
  void Count(uint64_t bytes) const {
    ++work_.rows;
    work_.bytes += bytes;
  }

  const Table* read_;
  Table* written_ = nullptr;
  mutable Work work_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_METER_H_
