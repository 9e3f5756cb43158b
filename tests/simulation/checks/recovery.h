// Recovers a node's log with journal/log_map when the node restarts, and compares it with the simulator's LogModel.
#ifndef FILA_TESTS_SIMULATION_CHECKS_RECOVERY_H_
#define FILA_TESTS_SIMULATION_CHECKS_RECOVERY_H_

#include <cstdint>
#include <set>
#include <vector>

#include "server/common/consensus/record.h"
#include "tests/simulation/checks/log_model.h"

namespace fila::sim {

// Reads the records with journal/log_map, as journal::Open does. `first` is the metadata of the new disk; `damaged` has
// the numbers of unreadable records. Throws Violation("log map") if log_map rejects a record.
RecoveredLog RecoverFrom(const Metadata& first, const std::vector<Record>& records, const std::set<uint64_t>& damaged,
                         LogIndex identities_from);

// Throws Violation("log map") where the two differ.
void CheckRecovered(const RecoveredLog& recovered, const LogModel& model, const std::vector<LogIndex>& faulty);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_RECOVERY_H_
