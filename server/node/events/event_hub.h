// Passes protocol events on to people: to the log, and to everyone who watches (ClusterService/WatchEvents). It keeps
// past events for later watchers.
//
// The node never waits for the log or a watcher. Each watcher has a bounded queue; when it overflows, the watcher is
// dropped and learns how many events it missed.
#ifndef FILA_SERVER_NODE_EVENTS_EVENT_HUB_H_
#define FILA_SERVER_NODE_EVENTS_EVENT_HUB_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/cluster/ids.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/node/events/event_log.h"
#include "server/node/events/kept_events.h"

namespace fila::node {

// Events that can wait for one watcher.
inline constexpr size_t kWatcherEventsMax = 16'384;
inline constexpr size_t kWatchersMax = 64;

// One event.
struct Happening {
  std::string text;                                       // `event key=value …`
  uint64_t lamport = 0;                                   // raised to the last published one if it is lower
  std::optional<int64_t> cluster_time_us = std::nullopt;  // since 1970; empty before a leader's clock is known
  // kLogged: for the log and all watchers. kAll: only for watchers of everything.
  api::EventScope scope = api::EventScope::kLogged;
};

// Thread-safe. Outlives its watches.
class EventHub {
 public:
  // `to_wall` turns a cluster time into the time that watchers see.
  explicit EventHub(NodeId self, std::function<int64_t(int64_t)> to_wall = std::identity())
      : self_(self), to_wall_(std::move(to_wall)) {}
  EventHub(const EventHub&) = delete;
  EventHub& operator=(const EventHub&) = delete;

  // Whether anybody watches everything. If not, events of scope kAll can be skipped.
  bool everything_watched() const { return watching_everything_.load(std::memory_order_relaxed) > 0; }

  // Rises with each new watcher of everything, who needs to learn the node's state.
  uint64_t watches_of_everything() const { return watches_of_everything_.load(); }

  // `happened` is in the order of the events. Writes them to the log and queues them for each watcher.
  void Publish(const std::vector<Happening>& happened);

  // For api::Backend.
  std::vector<api::EventPtr> Recent(size_t events_max) const;
  api::WatchBegun Watch(api::EventScope scope, size_t recent_max, std::function<void()> wake);

  // Watchers dropped since the start because they fell behind.
  uint64_t dropped() const;

 private:
  class QueuedWatch;

  std::shared_ptr<v1::Event> ToEvent(const Happening& happening) const;
  void Leave(QueuedWatch* watch);
  // The caller holds the lock.
  void Remove(QueuedWatch* watch);

  const NodeId self_;
  const std::function<int64_t(int64_t)> to_wall_;
  std::atomic<size_t> watching_everything_{0};
  std::atomic<uint64_t> watches_of_everything_{0};

  mutable std::mutex mutex_;  // never held over I/O
  KeptEvents kept_;
  std::vector<QueuedWatch*> watches_;
  uint64_t last_lamport_ = 0;
  uint64_t dropped_ = 0;
  EventLog log_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_EVENTS_EVENT_HUB_H_
