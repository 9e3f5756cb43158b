// Finds how long the ready tasks of a queue have waited, with bounded work. Pure.
//
// Tasks are indexed by their places, not by when they became ready. So it looks at the front of the line, of each lane
// and of the suspects. Tasks that became ready late can stand there before one that has waited longer: it looks past
// kLateTasksSeenMax of them in all, and at about as many tasks in rotations. With many lanes, it looks at the oldest
// tasks instead. If too many of those are delayed or dead, it goes back to the lanes; of very many, it takes the first
// by name, and those that have waited longest for a delivery.
#ifndef FILA_SERVER_QUEUE_VIEWS_READY_TIMES_H_
#define FILA_SERVER_QUEUE_VIEWS_READY_TIMES_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

inline constexpr size_t kLateTasksSeenMax = 100;

// In cluster time. Both times are empty if no task is ready.
struct ReadyTimes {
  std::optional<int64_t> enqueued_us;  // the earliest enqueue of a ready task
  std::optional<int64_t> ready_us;     // the earliest time since which a task has been ready
  uint64_t oldest = kNoSequence;       // the place of the task with that enqueue
};
ReadyTimes FindReadyTimes(const Table& table, const QueueRow& queue);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_READY_TIMES_H_
