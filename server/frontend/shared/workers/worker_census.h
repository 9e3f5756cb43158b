// The workers of the whole cluster: those that call any node, and those that hold leases. The other nodes are asked
// only when somebody looks.
#ifndef FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_CENSUS_H_
#define FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_CENSUS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/workers/roster.h"
#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::api {

// Looks within this time share one roster.
inline constexpr absl::Duration kRosterAgeMax = absl::Milliseconds(500);
// After a failover, the workers of a lost node get this long to find another one.
inline constexpr absl::Duration kWorkersMoveLimit = absl::Seconds(5);

// Returns the reports of those of these nodes that answer soon. Blocks for a short time.
using AskPeers = std::function<std::map<NodeId, std::shared_ptr<const peer::v1::RollCallResponse>>(
    const std::vector<NodeId>& nodes)>;

// Thread-safe. Looks block on the disk and on `ask`, so don't use gRPC's threads for them.
class WorkerCensus {
 public:
  // The pointers outlive this. `ask` can be null if there is no other node.
  WorkerCensus(Backend* backend, WorkerRegistry* registry, AskPeers ask, WorkerClock clock = SteadyTime);

  std::shared_ptr<const Roster> Look();
  // Misses no worker that called before. Only those who wait for the same count share it.
  std::shared_ptr<const Roster> LookAfresh();
  // Empty if that is not known. A queue that does not exist can have workers too.
  std::optional<Attendance> AttendanceOf(std::string_view queue) { return Look()->AttendanceOf(queue); }
  // Call this whenever the node's leader may have changed. Never blocks.
  void OnLeadershipChanged();

 private:
  // The caller holds `looking_`.
  void Recount();
  Roster Count();
  // Returns false if some are left out.
  bool ReadHolders(std::vector<LeaseHolder>* holders);
  bool LeaderIsSettled();

  Backend* const backend_;
  WorkerRegistry* const registry_;
  const AskPeers ask_;
  const WorkerClock clock_;

  std::atomic<uint64_t> counts_begun_ = 0;

  std::mutex looking_;  // held during a count
  std::shared_ptr<const Roster> roster_;
  absl::Time counted_at_ = absl::InfinitePast();

  std::mutex mutex_;         // guards the rest
  NodeId leader_ = kNoNode;  // the last one known
  absl::Time leader_changed_at_ = absl::InfinitePast();
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_WORKERS_WORKER_CENSUS_H_
