// How long tasks waited or ran. The task state reports this, and the metrics count it. A plain value.
#ifndef FILA_SERVER_COMMON_TASKS_TASK_TIME_H_
#define FILA_SERVER_COMMON_TASKS_TASK_TIME_H_

#include <cstdint>

namespace fila {

enum class TaskPhase : uint8_t {
  kWaited,  // from becoming ready to a lease
  kRan,     // from a lease to its ack, nack, expiry or time limit
};

struct TaskTime {
  uint32_t queue = 0;  // its number
  TaskPhase phase = TaskPhase::kWaited;
  uint64_t duration_us = 0;  // in cluster time
  uint32_t tasks = 1;        // that took so long: those of one batch often do
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_TASK_TIME_H_
