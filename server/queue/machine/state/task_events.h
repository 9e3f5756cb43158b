// Fills Hints::events and Hints::lease_news.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_TASK_EVENTS_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_TASK_EVENTS_H_

#include "server/common/tasks/task_event.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

inline void NoteEvent(const CachedQueue& queue, TaskEvent::Kind kind, Hints& hints) {
  if (!hints.events.empty() && hints.events.back().queue == queue.row.number && hints.events.back().kind == kind) {
    ++hints.events.back().tasks;
  } else if (!queue.settings.temporary()) {
    hints.events.push_back({.queue = queue.row.number, .kind = kind});
  }
}

// Call this before a task leaves its state, unless its worker has settled it.
inline void NoteEndOfLease(const TaskRow& row, LeaseNews::Kind kind, Hints& hints) {
  if (row.state == TaskState::kLeased) hints.lease_news.push_back({.kind = kind, .token = row.token});
}

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_TASK_EVENTS_H_
