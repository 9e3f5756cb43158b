// Runs a range of seeds on several threads, and reports the one that fails.
#ifndef FILA_TESTS_SIMULATION_SEEDS_H_
#define FILA_TESTS_SIMULATION_SEEDS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "tests/simulation/run.h"

namespace fila::sim {

// What the command line asks for.
struct Flags {
  uint64_t seeds = 300;
  uint64_t first_seed = 1;
  size_t nodes = 0;  // 0: a mix of one, three and five
  size_t jobs = 2;
  bool keep_going = false;       // print each seed that fails instead of stopping at the first
  std::optional<uint64_t> seed;  // only this one
  bool trace = false;
  bool streams = false;
  std::string planted_bug;
};
const Flags& flags();
Flags* mutable_flags();

struct Failure {
  uint64_t seed = 0;
  Outcome outcome;
};

// Totals over the runs that passed.
struct Totals {
  uint64_t runs = 0;
  uint64_t steps = 0;
  uint64_t reigns = 0;
  uint64_t calls = 0;
  uint64_t tasks = 0;
  uint64_t leases = 0;
  uint64_t acks = 0;
  uint64_t copies = 0;
  uint64_t deaths = 0;
  uint64_t sets = 0;
  uint64_t entries = 0;
  uint64_t changes = 0;  // of the voters
  Micros simulated = 0;
  Micros longest_wait = 0;
  uint64_t digest = 0;  // changes for the same seeds only if the code under test decides something differently
};

// Runs seeds first..first + count - 1 on flags().jobs threads until one fails. Returns the lowest that failed.
using MakeProfile = std::function<Profile(uint64_t seed)>;
std::optional<Failure> RunSeeds(uint64_t first, uint64_t count, const MakeProfile& make, Totals* totals);

// The seed, what failed, the end of its trace and the command that repeats it. Runs the seed again to get the trace.
std::string Report(const Failure& failure, const MakeProfile& make, const std::string& repeat_with);

// The bug with this name; null if there is none. An empty name gives a NamedBug that does nothing.
const NamedBug* FindBug(const std::string& name);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_SEEDS_H_
