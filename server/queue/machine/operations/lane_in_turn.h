// The ready tasks of one lane, or of the line, while a dequeue chooses among them. Only for TaskPicker.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_LANE_IN_TURN_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_LANE_IN_TURN_H_

#include <cstdint>
#include <vector>

#include "server/queue/machine/state/ready_index.h"
#include "server/queue/rules/lane_heads.h"

namespace fila::queue {

struct LaneInTurn {
  uint64_t left = 0;                  // how many may still be taken
  LaneHeads::Cursor cursor;           // of lane 0: the tasks without a lane
  std::vector<Candidate> plain = {};  // the first of those, in reverse order
  RotationRow rotation = {};          // without the tasks that were chosen
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_LANE_IN_TURN_H_
