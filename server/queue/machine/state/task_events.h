// Fills Hints::events.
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

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_TASK_EVENTS_H_
