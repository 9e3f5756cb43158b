// A new cluster that starts from a snapshot of an old one. Its nodes propose the parts again and again, some of them
// late, while everything else happens.
#ifndef FILA_TESTS_SIMULATION_ACTORS_RESTORE_H_
#define FILA_TESTS_SIMULATION_ACTORS_RESTORE_H_

#include <functional>
#include <vector>

#include "tests/simulation/actors/clients.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

class Restore {
 public:
  // Both must outlive this.
  Restore(World* world, Clients* clients) : world_(world), clients_(clients) {}

  // Calls `begun` once the cluster has a part. Before that, real nodes take no calls.
  void Start(std::function<void()> begun);

 private:
  // Lets the old cluster live, and the oracle learn from it.
  void MakeParts();
  void Propose();

  World* world_;
  Clients* clients_;
  std::function<void()> begun_;
  std::vector<storage::v1::Command> parts_;
  int late_copies_ = 0;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_RESTORE_H_
