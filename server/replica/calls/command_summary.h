// What the replica needs to know about a command before it is applied. It reads the command's bytes once, when the call
// arrives, and skips the payloads. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_COMMAND_SUMMARY_H_
#define FILA_SERVER_REPLICA_CALLS_COMMAND_SUMMARY_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "server/queue/rows/enqueue_parser.h"

namespace fila::replica {

struct CommandSummary {
  struct TasksForQueue {
    std::string queue;
    queue::NewTasks tasks;
  };

  std::string queue;                                // of a plain enqueue; the enqueues of one queue keep their order
  absl::InlinedVector<TasksForQueue, 1> new_tasks;  // those without a delay; only a guess, as FindNewTasks says
  uint64_t moved_bytes = 0;                         // how much a redrive may copy into another queue
};

// Takes a serialised storage::v1::Command. Checks nothing, and survives any bytes.
CommandSummary Summarize(std::string_view command);

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_COMMAND_SUMMARY_H_
