// Keeps tasks that fail or snooze again and again from starving the others (docs/internals/task-rules.md, Order).
//
// A task keeps its place the first time it comes back. After that it joins the rotation of its lane, at the end. The
// rotation and the lane's other ready tasks deliver in turns, so neither can hold up the other, however many tasks it
// has. The tasks without a lane have a rotation too. An ordered group must keep its order, so nothing joins its own.
#ifndef FILA_SERVER_QUEUE_RULES_ROTATION_H_
#define FILA_SERVER_QUEUE_RULES_ROTATION_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// A task that was not begun returns to where it was. But some clients return failed tasks in that way, again and again.
inline constexpr size_t kReleasesInPlaceMax = 10;
inline bool IsReleasedOften(const TaskRow& row) { return row.released.size() > kReleasesInPlaceMax; }

// For a task that is not leased.
inline bool KeepsComingBack(const TaskRow& row) {
  if (row.resumes) return false;
  return uint64_t{row.attempt - row.attempts_forgiven} + (row.snoozes - row.snoozes_forgiven) > 1 ||
         IsReleasedOften(row);
}

// Whether the next task comes from the rotation. `ready` includes its tasks.
inline bool IsTurnOf(const RotationRow& rotation, uint64_t ready) {
  return rotation.tasks > 0 && (!rotation.rests || rotation.tasks == ready);
}

// In these functions, `number` is that of the lane or, for tasks without one, of the queue.
void JoinRotation(uint32_t number, std::string_view task_id, const TaskRow& row, RotationRow* rotation, Ledger* ledger);
void LeaveRotation(uint32_t number, const TaskRow& row, RotationRow* rotation, Ledger* ledger);

struct RotatingTask {
  uint64_t position = 0;
  uint64_t sequence = 0;
  std::string task_id;
};
// The first tasks, in order.
std::vector<RotatingTask> ReadRotation(const Table& table, uint32_t number, const RotationRow& rotation,
                                       uint64_t tasks_max);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_ROTATION_H_
