// The faults of a chaos run. FragileCluster::Heal ends all of them.
#ifndef FILA_TESTS_CHAOS_FAULTS_H_
#define FILA_TESTS_CHAOS_FAULTS_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/chaos/fragile_cluster.h"
#include "tests/simulation/base/random.h"

namespace fila::chaos {

// The nodes that a fault can hit.
struct Victims {
  int leader = 0;
  int follower = 0;
};

struct Fault {
  const char* name;
  const char* what;       // for --help
  absl::Duration target;  // the longest outage that is acceptable; infinite: no target
  int nodes_min;
  void (*inject)(FragileCluster& cluster, Victims victims);
};

// The name of the fault that takes all nodes down together.
inline constexpr char kRestartOfAll[] = "kill-all";

const std::vector<Fault>& AllFaults();
// Null if the name is unknown.
const Fault* FindFault(const std::string& name);

// Deals faults in random order, each once before any repeats.
class Deck {
 public:
  explicit Deck(std::vector<const Fault*> faults) : faults_(std::move(faults)) {}
  const Fault& Deal(sim::Random* random);

 private:
  std::vector<const Fault*> faults_;  // those already dealt are at the end
  size_t left_ = 0;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_FAULTS_H_
