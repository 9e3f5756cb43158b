// An operator who gets one node wrong at a time, and then repairs it as its status advises (rule 21, invariant 25).
//
// A mistake is a series of steps with random pauses. The nemesis and the resizer go on meanwhile, so any step can be
// interrupted. The operator empties the wrong node's disk only when that node says that it is set aside, or when it
// does not vote anyway. The nemesis then admits the new disk.
#ifndef FILA_TESTS_SIMULATION_ACTORS_MISTAKES_H_
#define FILA_TESTS_SIMULATION_ACTORS_MISTAKES_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/actors/disk_budget.h"
#include "tests/simulation/actors/resizer.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// Does nothing unless the profile has mistakes. Not thread-safe.
class Mistakes {
 public:
  // All must outlive this.
  Mistakes(World* world, const DiskBudget* budget, const Resizer* resizer)
      : world_(world), budget_(budget), resizer_(resizer) {}

  // Before the nodes start. If the profile says so, one founder keeps its disk of a lost cluster for a while.
  void KeepSurvivor();
  void Start();
  // Begins no more mistakes. The current one still takes all its steps.
  void Finish() { finished_ = true; }
  bool repaired() const { return steps_.empty(); }
  // The kinds of mistakes so far, and what came of them.
  const std::set<std::string>& made() const { return made_; }

 private:
  // Returns false if it must be tried again.
  using Step = std::function<bool()>;

  // What a node has had earlier.
  struct Past {
    std::vector<std::shared_ptr<const Image>> images;
    std::vector<std::vector<NodeId>> lists;
  };

  void BeginLater();
  void Remember(const Node& node);
  bool MayBegin();
  void Begin(Node* node);
  // Runs the steps. `node` is the wrong node until they are done.
  void Make(Node* node, const std::string& kind);
  void StepLater();

  void Reinstall(Node* node);
  void PutImageBack(Node* node);
  void UseStagingDisk(Node* node);
  void UseWrongList(Node* node);
  void StartTwin(Node* node);

  // An image that the others can tell from the node's disk; null if there is none.
  std::shared_ptr<const Image> OldImage(const Node& node);
  void Then(std::function<void()> action);
  void ThenWait(Micros time);
  // An empty list is the right one.
  void ThenRestart(Node* node, std::vector<NodeId> peers);
  void ThenRunAlone(Node* node);
  void ThenRepair(Node* node);
  void GiveEmptyDisk(Node* node);

  const MistakeProfile& profile() const { return world_->profile().mistakes; }
  Random& random() { return world_->random(); }

  World* world_;
  const DiskBudget* budget_;
  const Resizer* resizer_;
  std::map<NodeId, Past> past_;
  std::deque<Step> steps_;
  std::set<std::string> made_;
  bool finished_ = false;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_MISTAKES_H_
