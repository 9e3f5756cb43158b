// Keeps the events about single tasks, `task_dead` and `task_requeued`, from flooding the log and the watchers.
// A trickle passes. A flood is only counted, in the events `tasks_dead` and `tasks_requeued`.
#ifndef FILA_SERVER_NODE_EVENTS_TASK_LINES_H_
#define FILA_SERVER_NODE_EVENTS_TASK_LINES_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"

namespace fila::node {

// Each queue has its own allowance, so a flood in one does not hide the ids of another. All queues share a larger one.
// Not thread-safe. Times are monotonic.
// Invariant: each event either passes, or is in exactly one count.
class TaskLines {
 public:
  // Whether to publish this event, `name key=value …`. Events of other kinds always pass.
  bool Passes(std::string_view event, absl::Time now);
  // The counts that are due, as events. Call it about once a second or more often. At InfiniteFuture, all are due.
  std::vector<std::string> TakeCounts(absl::Time now);

 private:
  struct Queue {
    absl::Time rested_at = absl::InfinitePast();  // when it has its whole allowance again
    uint64_t counted = 0;
  };
  struct Kind {
    bool Passes(std::string_view queue, absl::Time now);
    // Returns the details of the events.
    std::vector<std::string> TakeCounts(absl::Time now);

    std::map<std::string, Queue, std::less<>> queues;
    Queue all;
    absl::Time first_counted;  // of those in all.counted, as the next
    absl::Time last_counted;
  };

  Kind dead_;
  Kind requeued_;
  absl::Time next_look_ = absl::InfinitePast();
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_EVENTS_TASK_LINES_H_
