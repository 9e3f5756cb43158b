// What the oracle sees happen to a lease. It comes from the oracle's own model, so it can judge the nodes' lease news.
#ifndef FILA_TESTS_SIMULATION_ORACLE_LEASE_EVENT_H_
#define FILA_TESTS_SIMULATION_ORACLE_LEASE_EVENT_H_

#include <cstdint>
#include <functional>
#include <string_view>

#include "tests/simulation/base/violation.h"

namespace fila::sim {

struct LeaseEvent {
  enum Kind : uint8_t { kGranted, kExtended, kSettled, kReleased, kCancelled, kTimedOut, kExpired };

  Kind kind = kGranted;
  std::string_view task_id;
  uint64_t token = 0;
  Micros left = 0;  // from the entry's time until the deadline
};

using LeaseWatcher = std::function<void(const LeaseEvent&)>;

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ORACLE_LEASE_EVENT_H_
