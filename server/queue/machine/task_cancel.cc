// Operators cancel tasks, or run delayed ones at once (docs/internals/task-rules.md, Operators).
#include "server/queue/machine/state/task_events.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {

void TaskMachine::Cancel(const storage::v1::CancelCommand& command, storage::v1::TasksOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return;
  const auto& states = command.states();
  for (const storage::v1::SeenTask& seen : command.tasks()) {
    TaskRow row;
    if (!states_.Find(*queue, seen.task_id(), &row) || row.sequence != seen.place()) continue;
    if (row.state == TaskState::kEnded) {
      // Usually by the same command: it is in the log twice if the leader died before it answered.
      if (row.last_end == LeaseEnd::kCancelled && row.replaced_by.empty()) outcome->set_changed(outcome->changed() + 1);
      continue;
    }
    if (!states.empty() && std::find(states.begin(), states.end(), StateOf(row)) == states.end()) continue;
    NoteEndOfLease(row, LeaseNews::kCancelled, hints_);
    states_.Leave(queue, &row);
    ++hints_.counts.cancelled;
    states_.End(queue, seen.task_id(), &row, LeaseEnd::kCancelled);
    outcome->set_changed(outcome->changed() + 1);
  }
}

void TaskMachine::RunDelayed(const storage::v1::RunCommand& command, storage::v1::TasksOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr) return;
  for (const storage::v1::SeenTask& seen : command.tasks()) {
    TaskRow row;
    if (!states_.Find(*queue, seen.task_id(), &row) || row.sequence != seen.place()) continue;
    if (row.state == TaskState::kDead || row.last_end == LeaseEnd::kCancelled) continue;
    const bool waits = row.state == TaskState::kDelayed && row.due_us == seen.due_us();
    if (waits) {
      states_.Leave(queue, &row);
      states_.MakeReady(queue, seen.task_id(), &row);
    }
    // A delay that has ended early counts too. Usually the same command ended it, and its answer was lost.
    if (waits || seen.due_us() > entry_.now_us) outcome->set_changed(outcome->changed() + 1);
  }
}

}  // namespace fila::queue
