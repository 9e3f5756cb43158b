// Checks what views say about waiting tasks against what dequeues do. On a copy of the task state, workers ask for one
// task at a time, and before each answer the tasks say what holds them back (server/queue/views/wait_causes.h).
#ifndef FILA_TESTS_SIMULATION_CHECKS_HOLD_CHECK_H_
#define FILA_TESTS_SIMULATION_CHECKS_HOLD_CHECK_H_

#include "server/common/consensus/log_entry.h"
#include "server/common/planted_bug.h"
#include "server/queue/rows/map_table.h"

namespace fila::sim {

// `table` is the task state after `entry`. Most entries are passed over, to keep runs fast. Throws Violation.
void CheckHolds(const queue::MapTable& table, const Entry& entry, PlantedBug bug);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_HOLD_CHECK_H_
