// Gives each process of a world its StreamHost, and runs the checks of their streams.
#ifndef FILA_TESTS_SIMULATION_STREAMS_STREAM_HOSTS_H_
#define FILA_TESTS_SIMULATION_STREAMS_STREAM_HOSTS_H_

#include <cstdint>
#include <map>
#include <span>

#include "tests/simulation/actors/clients.h"
#include "tests/simulation/streams/stream_checks.h"
#include "tests/simulation/streams/stream_host.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

// Not thread-safe.
class StreamHosts : public ClientSide {
 public:
  // Takes the place of `clients` in the world, and passes their answers on.
  StreamHosts(World* world, Clients* clients) : world_(world), clients_(clients), checks_(world) {
    world->set_clients(this);
    InspectLater();
  }

  StreamChecks& checks() { return checks_; }
  // Null unless the node responds.
  StreamHost* At(NodeId id) {
    Node& node = world_->node(id);
    if (!node.running() || node.paused() || node.stray()) return nullptr;
    return &hosts_.try_emplace(node.life(), world_, &node, &checks_).first->second;
  }

  void OnReply(const Node& node, const replica::Reply& reply) override {
    if (reply.ticket < kFirstHostTicket) return clients_->OnReply(node, reply);
    hosts_.at(node.life()).OnReply(reply);
  }
  void OnProcessDown(NodeId node) override {
    clients_->OnProcessDown(node);
    if (const auto host = hosts_.find(world_->node(node).life()); host != hosts_.end()) host->second.OnProcessDown();
  }
  void OnLeaseNews(const Node& node, std::span<const LeaseNews> news) override {
    if (const auto host = hosts_.find(node.life()); host != hosts_.end()) host->second.OnNews(news);
  }

 private:
  static constexpr Micros kInspectEvery = 100 * kMillisecond;

  void InspectLater() {
    world_->scheduler().After(kInspectEvery, [this] {
      for (auto& [life, host] : hosts_) host.Inspect();
      checks_.CheckLeasesEnd();
      InspectLater();
    });
  }

  World* world_;
  Clients* clients_;
  StreamChecks checks_;
  std::map<uint64_t, StreamHost> hosts_;  // by life
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_STREAMS_STREAM_HOSTS_H_
