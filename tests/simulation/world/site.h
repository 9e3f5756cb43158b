// Machines on which an operator runs whatever disks it likes: copies of another world's, old images, or empty ones.
//
// No history is the right one here. So the world only checks that no process loses what it knows to be committed, and
// the caller checks the rest.
#ifndef FILA_TESTS_SIMULATION_WORLD_SITE_H_
#define FILA_TESTS_SIMULATION_WORLD_SITE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/world/world.h"

namespace fila::sim {

using Images = std::map<NodeId, Image>;

// What it waits for in vain throws a Violation. Not thread-safe.
class Site {
 public:
  // All machines are off, and have empty disks.
  Site(size_t nodes, uint64_t seed, PlantedBug bug = PlantedBug::kNone, Trace::Mode mode = Trace::Mode::kOff);

  World& world() { return world_; }
  const std::vector<Node*>& nodes() const { return world_.machines(); }
  // The serving node with the highest epoch; null if none serves.
  Node* Leader() const;

  void Run(Micros time) { world_.RunUntil(world_.now() + time); }
  void Await(const std::string& what, const std::function<bool()>& done);
  // Kills the machines for which there is an image, and starts them with it.
  void StartWith(const Images& images);
  void Restart(const std::vector<Node*>& nodes);
  // Returns once they are committed.
  void AddTasks(uint64_t tasks);
  Images CopyDisks() const;

 private:
  Trace trace_;
  World world_;
};

// Runs the disks as a cluster of `nodes` machines somewhere else, with tasks and restarts. Returns what they then hold,
// or nothing if they elect no leader.
Images RunInStaging(const Images& disks, size_t nodes, uint64_t seed);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_SITE_H_
