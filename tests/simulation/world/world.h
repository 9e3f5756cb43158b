// A simulated cluster: its nodes, network, clock and random numbers all depend on one seed, and every check runs.
#ifndef FILA_TESTS_SIMULATION_WORLD_WORLD_H_
#define FILA_TESTS_SIMULATION_WORLD_WORLD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/common/tasks/lease_news.h"
#include "tests/simulation/base/random.h"
#include "tests/simulation/base/scheduler.h"
#include "tests/simulation/base/trace.h"
#include "tests/simulation/checks/pace_check.h"
#include "tests/simulation/checks/protocol_checks.h"
#include "tests/simulation/oracle/queue_oracle.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/node.h"
#include "tests/simulation/world/profile.h"

namespace fila::sim {

// Receives the answers to client calls.
class ClientSide {
 public:
  virtual ~ClientSide() = default;
  virtual void OnReply(const Node& node, const replica::Reply& reply) = 0;
  // The process ended, so its open calls get no answer.
  virtual void OnProcessDown(NodeId node) = 0;
  // Never empty. As in a real node, it comes before the answers to the same entries, and a gap comes alone.
  virtual void OnLeaseNews(const Node& /*node*/, std::span<const LeaseNews> /*news*/) {}
};

// Not thread-safe. Worlds share nothing, so each can run in its own thread.
class World {
 public:
  // `trace` must outlive the world.
  World(Profile profile, uint64_t seed, Trace* trace);
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  const Profile& profile() const { return profile_; }
  Random& random() { return random_; }
  Scheduler& scheduler() { return scheduler_; }
  Micros now() const { return scheduler_.now(); }
  Trace& trace() { return *trace_; }
  Network& network() { return network_; }
  ProtocolChecks& checks() { return checks_; }
  PaceCheck& pace() { return pace_; }
  QueueOracle& oracle() { return oracle_; }
  ClientSide* clients() { return clients_; }
  void set_clients(ClientSide* clients) { clients_ = clients; }

  std::vector<std::unique_ptr<Node>>& nodes() { return nodes_; }
  // By the number of its machine, which only for the twin is not its id.
  Node& node(NodeId id) { return *machines_[ToInt(id) - 1]; }
  // The nodes, and then the twin if there is one.
  const std::vector<Node*>& machines() const { return machines_; }
  // A second machine with the id of a node, at an address that nobody lists. A world has at most one; null: none.
  Node* twin() { return twin_.get(); }
  void AddTwin(NodeId id);
  // The nodes that are not gone, and one of them.
  std::vector<Node*> Present();
  NodeId AnyNode() { return random_.Pick(Present())->id(); }
  // The chosen configurations from `index` on, then those in doubt. Valid until the next step.
  std::vector<const Configuration*> ConfigurationsFrom(LogIndex index) const;
  // A node has an older copy of its disk and has not noticed. The others must remember enough to tell it.
  bool HidesOldCopy() const;
  // The node with which the operator is making a mistake; kNoNode: none.
  NodeId wrong_node() const { return wrong_node_; }
  void set_wrong_node(NodeId node) { wrong_node_ = node; }
  // No machine may come, go or get another disk: it could follow a node that the others know to be wrong.
  bool KeepsMachines() const { return wrong_node_ != kNoNode || HidesOldCopy(); }
  // The serving node with the highest epoch, apart from strays; null if none serves.
  Node* Leader();

  // Unique in this world.
  uint64_t NextLife() { return ++lives_; }
  Incarnation NewIncarnation() { return Incarnation{random_.Next() | 1}; }

  // Runs until `done` is true, but no longer than `until`. Returns whether `done` became true.
  bool RunUntil(Micros until, const std::function<bool()>& done);
  void RunUntil(Micros until) {
    RunUntil(until, [] { return false; });
  }

  // Counts a node's trace event by its name, the first word of `text`, and shows it to the watcher.
  void OnEvent(Node* node, const std::string& text);
  using Watcher = std::function<void(Node*, const std::string& name)>;
  void set_watcher(Watcher watcher) { watcher_ = std::move(watcher); }
  uint64_t events(const std::string& name) const {
    const auto count = events_.find(name);
    return count == events_.end() ? 0 : count->second;
  }

  template <typename F>
  void Note(NodeId node, const F& text) {
    trace_->Line(now(), node, text);
  }

 private:
  Profile profile_;
  Random random_;
  Scheduler scheduler_;
  Trace* trace_;
  ProtocolChecks checks_;
  PaceCheck pace_;
  QueueOracle oracle_;
  Network network_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::unique_ptr<Node> twin_;
  std::vector<Node*> machines_;
  NodeId wrong_node_ = kNoNode;
  ClientSide* clients_ = nullptr;
  Watcher watcher_;
  uint64_t lives_ = 0;
  std::map<std::string, uint64_t> events_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_WORLD_H_
