// Injects faults into a simulated world by the weights of its profile, and repairs each one after a while.
#ifndef FILA_TESTS_SIMULATION_ACTORS_NEMESIS_H_
#define FILA_TESTS_SIMULATION_ACTORS_NEMESIS_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/actors/clients.h"
#include "tests/simulation/actors/disk_budget.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// Never harms more disks than the budget allows. Not thread-safe.
class Nemesis {
 public:
  // All must outlive the nemesis.
  Nemesis(World* world, Clients* clients, const DiskBudget* budget);

  void Start();
  // Ends all faults: links and disks work, and nodes that are down start. Paused processes resume by themselves.
  void HealAll();
  // From now on, only the profile's permanent links work.
  void CutPermanently();
  // Sometimes strikes now, when `leader` is at some step of adding, removing or replacing `subject`.
  void AimAt(Node* leader, Node* subject);

 private:
  using Fault = void (Nemesis::*)();

  void StrikeLater();
  void Strike();
  void OnEvent(Node* node, const std::string& name);
  Micros Outage() { return profile().outage.Draw(&random()); }
  // A running node that faults may hit; null if there is none.
  Node* AnyRunning();
  bool MayHit(const Node& node) const { return victims_.empty() || victims_.contains(node.id()); }
  void Down(Node* node, CrashKind kind);
  CrashKind PowerFailure();
  void StartLater(Node* node, Micros delay);
  // Schedules a start for nodes that are down without one, because a disk failed or a step crashed.
  void RestartCrashed();
  void MaybeDamage(Node* node);
  // The operator asks any node to admit each wiped disk. After HealAll, this repeats.
  void ReplaceWiped();
  void KeepReplacing();
  // How many disks are wiped or have unreadable entries.
  size_t BadDisks();
  void CutFor(const std::vector<std::pair<NodeId, NodeId>>& links, Micros outage);
  using Links = std::vector<std::pair<NodeId, NodeId>>;
  // All links except these and their reverse.
  Links AllExcept(const Links& kept);
  static Links Chain(const std::vector<NodeId>& ids);
  static Links Star(const std::vector<NodeId>& ids);  // around the first
  void CutBetween(const std::vector<NodeId>& ones, const std::vector<NodeId>& others);
  // The present nodes in random order, but the first one is a node that faults may hit.
  std::vector<NodeId> Shuffled();

  void Kill() { DownOne(CrashKind::kKill); }
  void PowerLoss() { DownOne(PowerFailure()); }
  void DownOne(CrashKind kind);
  void KillAll() { DownAll(CrashKind::kKill); }
  void PowerLossAll() { DownAll(PowerFailure()); }
  void DownAll(CrashKind kind);
  void KillLeader();
  void ForgetGrant();
  void Pause();
  void CutLink();
  void Isolate();
  void Split();
  void Bridge();
  void Partial();
  void BreakStream();
  void StallDisk();
  void StallStore();
  void FailDisk();
  void FillInbox();
  void DiskLow();
  void ReplaceState();
  void DamageState();
  void ClockJump();
  void CorrectClocks();
  void ClockFreeze();
  void Wipe();
  void OldCopy();
  void Transfer();
  void Terminate();

  const FaultProfile& profile() const { return world_->profile().faults; }
  Random& random() { return world_->random(); }

  World* world_;
  Clients* clients_;
  const DiskBudget* budget_;
  std::vector<std::pair<uint32_t, Fault>> faults_;  // with weights
  uint64_t weight_ = 0;
  std::set<NodeId> victims_;  // empty: all
  std::set<NodeId> starts_pending_;
  std::set<uint64_t> terminated_;  // lives
  bool healed_ = false;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ACTORS_NEMESIS_H_
