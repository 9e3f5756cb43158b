// Measures how far the standby is behind, in time: that is what a failover to it would lose.
#ifndef FILA_SERVER_NODE_STANDBY_WATCH_H_
#define FILA_SERVER_NODE_STANDBY_WATCH_H_

#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/v1/cluster.pb.h"

namespace fila::node {

// Notes the leader's commit index at each look, and waits until the standby has that entry on disk. Every node does so,
// because it may be the next leader. Thread-safe.
class StandbyWatch {
 public:
  // kNoNode: there is no standby.
  explicit StandbyWatch(NodeId id) : id_(id) {}

  NodeId id() const { return id_; }

  // Returns the time since the last look whose committed entries the standby is known to have: zero if that is this
  // look, infinite if there is none. So it is too high by up to the time between two looks. Empty if there is no
  // standby, or if it votes. `now` is monotonic.
  std::optional<absl::Duration> Look(absl::Time now, const v1::GetClusterStatusResponse& status);

 private:
  struct Mark {
    LogIndex commit = 0;
    absl::Time at = absl::InfinitePast();
  };

  // An hour of looks, at one a second. Further ones replace the newest, which can only make the lag seem higher.
  static constexpr size_t kMarksMax = 3600;

  void NoteCommit(Mark mark);
  void NoteStandby(const v1::Member& standby);

  const NodeId id_;
  std::mutex mutex_;
  Mark reached_;
  std::deque<Mark> awaited_;  // oldest first
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STANDBY_WATCH_H_
