// Rule 17: followers estimate the leader's clock by round trips (Cristian 1989). The next leader continues cluster time
// from its estimate, not from its wall clock. Pure.
#ifndef FILA_SERVER_REPLICA_STATE_TIME_SYNC_H_
#define FILA_SERVER_REPLICA_STATE_TIME_SYNC_H_

#include <cstdint>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/algorithms/cluster_clock.h"
#include "server/algorithms/cristian_clock.h"
#include "server/common/consensus/record.h"
#include "server/replica/links/links.h"
#include "server/replica/state/core_state.h"
#include "server/replica/step_context.h"

namespace fila::replica {

struct ClockOffset {
  absl::Duration offset;  // cluster time minus the wall clock
  absl::Duration error;
};

// Owns this node's estimate of cluster time. Not thread-safe.
class TimeSync {
 public:
  // All four must outlive this object. `remembered` is the pair in the metadata.
  TimeSync(StepContext* step, Links* links, const Role* role, const ClockPair* remembered);

  const ClusterClock& clock() const { return clock_; }
  // Cluster time at this step.
  int64_t NowUs() const { return clock_.At(now_.monotonic); }
  // Empty if the error of this node's estimate of cluster time is unknown.
  std::optional<ClockOffset> WallClockOffset(const Now& now) const;

  // A timestamp just came from a live leader.
  void Observe(int64_t leader_us);
  // A follower asks its leader for the time, if that is due.
  void AskWhenDue();
  absl::Time ask_at() const { return cristian_.next(); }
  void OnRequest(NodeId from, const peer::v1::TimeRequest& request);
  void OnReply(NodeId from, const peer::v1::TimeReply& reply, Epoch promised);

  // The time that goes with this node's promise.
  ReportedTime OwnTime() const;
  void AddTime(peer::v1::Promise* promise) const;
  // Where a new leader continues. `last_stamp_us` is the time of its newest entry.
  int64_t InitialClusterTime(const std::map<NodeId, Promiser>& promisers, int64_t last_stamp_us) const;
  void BeginLeading(int64_t cluster_us) { clock_.Begin(cluster_us, now_.monotonic); }
  // Moves the leader's clock forward to `cluster_us`, unless it is there already.
  void CatchUp(int64_t cluster_us) {
    if (cluster_us > NowUs()) clock_.Begin(cluster_us, now_.monotonic);
  }

  // What to remember for the next process.
  ClockPair ReadClocks() const;
  // Whether the wall clock's distance to cluster time is no longer the remembered one.
  bool ClockMoved() const;

 private:
  const KnownLeader* leader() const { return LeaderOf(role_); }

  StepContext& step_;
  const Now& now_;
  Links& links_;
  const Role& role_;
  const ClockPair& remembered_;
  ClusterClock clock_;
  CristianClock cristian_;
  Epoch cristian_epoch_;  // of the leader that it asks
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_TIME_SYNC_H_
