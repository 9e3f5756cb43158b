// A worker returns a task for a while, and that is no failure (docs/TASK-RULES.md, Snoozes).
#ifndef FILA_SERVER_QUEUE_MACHINE_SNOOZER_H_
#define FILA_SERVER_QUEUE_MACHINE_SNOOZER_H_

#include <string_view>

#include "server/queue/machine/group_gates.h"
#include "server/queue/machine/machine_parts.h"

namespace fila::queue {

// Not thread-safe.
class Snoozer {
 public:
  Snoozer(const MachineParts& machine, GroupGates* gates) : machine_(machine), gates_(gates) {}

  // Whether this nack is a snooze. An older build counts the attempt, so its version's rules must too.
  bool Handles(const storage::v1::NackCommand& nack) const;
  // The task is leased. Its worker has lived to say this, so it is no suspect any more, as after a nack.
  void Snooze(CachedQueue* queue, std::string_view task_id, TaskRow* row, const storage::v1::NackCommand& nack);

 private:
  MachineParts machine_;
  GroupGates* gates_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_SNOOZER_H_
