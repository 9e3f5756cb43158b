// Runs one seed in which streaming workers are the only ones: first under the profile's faults, then in a calm cluster.
// The workers fail throughout, and an operator takes tasks away from them.
#ifndef FILA_TESTS_SIMULATION_STREAM_RUN_H_
#define FILA_TESTS_SIMULATION_STREAM_RUN_H_

#include <cstdint>
#include <deque>

#include "tests/simulation/actors/clients.h"
#include "tests/simulation/actors/disk_budget.h"
#include "tests/simulation/actors/nemesis.h"
#include "tests/simulation/run.h"
#include "tests/simulation/streams/stream_hosts.h"
#include "tests/simulation/streams/stream_worker.h"

namespace fila::sim {

// Not thread-safe.
class StreamRun {
 public:
  StreamRun(const Profile& profile, uint64_t seed, Trace* trace) : world_(profile, seed, trace) {}

  // Throws Violation.
  void Go();
  void Report(Outcome* outcome);

 private:
  WorkerHabits DrawHabits();
  void ProduceLater();
  void InterfereLater();
  void AwaitCalm();

  World world_;
  Clients clients_{&world_};
  StreamHosts hosts_{&world_, &clients_};
  DiskBudget budget_{&world_};
  Nemesis nemesis_{&world_, &clients_, &budget_};
  std::deque<StreamWorker> workers_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_STREAM_RUN_H_
