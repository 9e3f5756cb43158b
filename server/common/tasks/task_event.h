// What has happened to tasks of a queue. The task state reports this, and server/health counts it. A plain value.
#ifndef FILA_SERVER_COMMON_TASKS_TASK_EVENT_H_
#define FILA_SERVER_COMMON_TASKS_TASK_EVENT_H_

#include <cstdint>

namespace fila {

struct TaskEvent {
  enum Kind : uint8_t {
    kAdded,
    kRefusedFull,
    kRefusedPaused,
    kAcked,
    kAckedRetry,
    kFailedFirst,  // for the first time since it was added or redriven
    kFailedAgain,
    kExpired,    // its ttl has ended
    kFirstDead,  // in a queue without dead letters
    kMoreDead,
  };

  uint32_t queue = 0;  // its number
  Kind kind = kAdded;
  uint32_t tasks = 1;  // in a row
};

// Sums of these events.
struct TaskTotals {
  uint64_t acked = 0;
  uint64_t failed = 0;
  uint64_t dead = 0;
  uint64_t expired = 0;
  uint64_t refused = 0;
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_TASK_EVENT_H_
