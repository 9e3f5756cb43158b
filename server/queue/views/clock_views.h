// Views for the distance between cluster time and the wall clock (rule 17). Pure.
#ifndef FILA_SERVER_QUEUE_VIEWS_CLOCK_VIEWS_H_
#define FILA_SERVER_QUEUE_VIEWS_CLOCK_VIEWS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "fila/storage/v1/clock.pb.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// Empty if the clocks were always right.
storage::v1::StoredClock ReadClock(const Table& table);

// Counts what a catch-up would end at once, in parts that each fit the budget. Not thread-safe.
class CatchUpPreview {
 public:
  struct Times {
    int64_t behind_since_us = 0;  // tasks from this cluster time on count as early
    int64_t until_us = 0;         // where cluster time would be
  };
  // As in fila.v1.CatchUpEffect.
  struct Counts {
    uint64_t due = 0;
    uint64_t due_early = 0;
    uint64_t expired = 0;
    uint64_t expired_early = 0;
    uint64_t dead_dropped = 0;
    uint64_t history_dropped = 0;
    uint64_t ids_forgotten = 0;
  };

  explicit CatchUpPreview(Times times) : times_(times) {}

  bool complete() const;
  // Counts the next part; only until it is complete. The table can change between parts.
  void CountMore(const Table& table);

  const std::map<std::string, Counts>& queues() const { return queues_; }
  uint64_t sets_forgotten() const { return sets_forgotten_; }

 private:
  struct Known {
    std::string name;
    QueueRow row;
    int64_t keep_done_us = 0;
  };

  void CountTask(const Table& table, RowKind kind, const TaskName& name);
  // Null if the queue was deleted.
  const Known* Find(const Table& table, uint32_t number);

  const Times times_;
  size_t kind_ = 0;                  // how many kinds of rows are counted
  std::string from_;                 // where the next part starts; empty at the start of a kind
  std::map<uint32_t, Known> known_;  // the queues of this part
  std::map<std::string, Counts> queues_;
  uint64_t sets_forgotten_ = 0;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_CLOCK_VIEWS_H_
