// Runs one seed, from an empty cluster to empty queues.
#ifndef FILA_TESTS_SIMULATION_RUN_H_
#define FILA_TESTS_SIMULATION_RUN_H_

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "server/common/consensus/configuration.h"
#include "tests/simulation/base/trace.h"
#include "tests/simulation/world/profile.h"

namespace fila::sim {

// How a run ended, and how much happened in it.
struct Outcome {
  bool passed = false;
  std::string invariant;  // that broke
  std::string failure;    // what was seen
  std::deque<std::string> last_lines;
  uint64_t trace_hash = 0;
  uint64_t digest = 0;  // the same for the same seed, with or without a trace

  uint64_t steps = 0;
  Micros simulated = 0;
  uint64_t reigns = 0;
  uint64_t calls = 0;
  uint64_t tasks = 0;
  uint64_t leases = 0;
  uint64_t acks = 0;
  uint64_t copies = 0;       // task states that were copied and installed
  uint64_t deaths = 0;       // how often a task became a dead letter
  uint64_t sets = 0;         // that finished
  uint64_t queues_gone = 0;  // temporary ones
  LogIndex entries = 0;
  std::vector<Configuration> configurations;  // that were committed, from the formation on
  std::set<std::string> mistakes;             // the kinds that the operator made
  std::set<std::string> stream_cases;         // that StreamChecks met
  Micros longest_wait = 0;  // the longest time a working majority took to commit an entry, during faults
};

// Never throws: the outcome also reports a broken FILA_INVARIANT of the code under test. Thread-safe.
Outcome RunWorld(const Profile& profile, uint64_t seed, Trace::Mode mode);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_RUN_H_
