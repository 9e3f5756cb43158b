// Which queues take next tasks on a low disk. The task machine decides by this, so a change needs a new apply version.
// The API uses it to foresee a refusal.
#ifndef FILA_SERVER_COMMON_TASKS_SHORT_QUEUE_H_
#define FILA_SERVER_COMMON_TASKS_SHORT_QUEUE_H_

#include <cstdint>

namespace fila {

// What a task's rows take beside its content.
inline constexpr uint64_t kTaskFrameBytes = 128;

// Workers need a buffer to keep their speed. Queues without any get little, because there can be many of them.
inline bool IsShortQueue(uint64_t tasks, uint64_t leased, uint64_t bytes) {
  return bytes + tasks * kTaskFrameBytes < (leased > 0 ? uint64_t{16} << 20 : uint64_t{1} << 20);
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_SHORT_QUEUE_H_
