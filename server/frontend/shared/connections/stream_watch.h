// Watches how clients use streams. It reads gRPC's counts of connections only when there is a reason: many more calls
// than before are open or have failed. Connections that are idle, or whose calls are answered, cost at most a system
// call. One thread; the caller passes the time.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_STREAM_WATCH_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_STREAM_WATCH_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/frontend/shared/connections/connection_ledger.h"
#include "server/frontend/shared/connections/stream_meter.h"

namespace fila::connections {

// When the number of open and failed calls has grown by this many, it checks the connections.
inline constexpr uint64_t kSuspiciousUnanswered = 200;
// It sweeps every kSweepInterval. After it found a reason to check, it sweeps at the hurried interval for kHurry. After
// each sweep it pauses at least kSweepShare times as long as the sweep took.
inline constexpr absl::Duration kSweepInterval = absl::Milliseconds(100);
inline constexpr absl::Duration kHurriedSweepInterval = absl::Milliseconds(2);
inline constexpr absl::Duration kHurry = absl::Seconds(10);
inline constexpr int kSweepShare = 4;

// gRPC can be busy with a connection for this long after its last bytes arrived.
inline constexpr absl::Duration kHeardFor = absl::Seconds(10);

class StreamWatch {
 public:
  explicit StreamWatch(std::unique_ptr<StreamMeter> meter) : meter_(std::move(meter)) {}

  // `fd` is the connection's socket; it stays open until Remove.
  void Add(ConnectionId id, const Endpoint& from, int fd);
  void Remove(ConnectionId id) { watched_.erase(id); }

  // When to call Sweep next.
  absl::Time next_sweep() const { return next_sweep_; }
  // Returns the connections that have open streams or recently received bytes, or none if there is no reason to check.
  std::vector<std::pair<ConnectionId, StreamUse>> Sweep(absl::Time now);
  // Call this after acting on the result of the sweep that began at `began`.
  void SweepDone(absl::Time began, absl::Time now) {
    next_sweep_ = std::max(began + (began < hurried_until_ ? kHurriedSweepInterval : kSweepInterval),
                           now + kSweepShare * (now - began));
  }

 private:
  struct Watched {
    Endpoint from;
    int fd = -1;
    std::optional<int64_t> socket;  // channelz's number; empty until found
    uint64_t bytes = 0;             // received at the last check
    absl::Time heard_at = absl::InfinitePast();
    uint64_t given_up = 0;  // at the last check
    uint64_t open = 0;      // at the last check
  };

  std::vector<std::pair<ConnectionId, Watched*>> ActiveConnections(absl::Time now);
  void FindSockets(const std::vector<std::pair<ConnectionId, Watched*>>& all);

  const std::unique_ptr<StreamMeter> meter_;
  absl::Time next_sweep_ = absl::InfinitePast();
  absl::Time hurried_until_ = absl::InfinitePast();
  uint64_t unanswered_ = 0;  // the minimum since the last check
  absl::flat_hash_map<ConnectionId, Watched> watched_;
};

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_STREAM_WATCH_H_
