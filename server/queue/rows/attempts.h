// The rows of a task's attempts: one that lists them, and one for each stack trace. A task usually fails in the same
// way each time, so attempts name their traces by hash and share them.
#ifndef FILA_SERVER_QUEUE_ROWS_ATTEMPTS_H_
#define FILA_SERVER_QUEUE_ROWS_ATTEMPTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// How many different stack traces a task keeps.
inline constexpr size_t kStackTracesKeptMax = 5;

// A task by queue number and sequence number.
struct TaskPlace {
  uint32_t queue = 0;
  uint64_t sequence = 0;
};

// False if a task that ends in this way is sure to have none. An acked task has some only if this was not its first.
inline bool MayHaveAttempts(const TaskRow& row, LeaseEnd end) {
  return row.attempt > (end == LeaseEnd::kAcked ? 1U : 0U) || row.last_end == LeaseEnd::kExpired || row.takes_late_ack;
}

// Empty if it has none. The result has views into `bytes`.
std::vector<AttemptRow> FindAttempts(const Table& table, TaskPlace task, std::string* bytes);
// Empty if the attempt has none.
std::string FindStackTrace(const Table& table, TaskPlace task, const AttemptRow& attempt);

// Stores `attempts` with one more, and drops the attempts and traces that are too many then.
void AddAttempt(TaskPlace task, std::vector<AttemptRow> attempts, AttemptRow attempt, std::string_view stack_trace,
                Ledger* ledger);
// The size of all these rows; 0 if there are none.
uint64_t BytesOfAttempts(const Table& table, TaskPlace task);
void DeleteAttempts(TaskPlace task, Ledger* ledger);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_ATTEMPTS_H_
