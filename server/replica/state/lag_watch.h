// Tells whether a node has caught up with its leader, for readiness. Pure.
#ifndef FILA_SERVER_REPLICA_STATE_LAG_WATCH_H_
#define FILA_SERVER_REPLICA_STATE_LAG_WATCH_H_

#include <optional>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::replica {

// Measures the lag in time, because a number of entries means little under load: notes the leader's commit index, and
// waits until it is applied. Not thread-safe.
class LagWatch {
 public:
  // A node has caught up once it lags by at most `near`, until it lags by five times as much.
  explicit LagWatch(absl::Duration near) : near_(near) {}

  void OnLeaderCommit(LogIndex commit, absl::Time now) {
    if (!goal_) goal_ = Goal{.commit = commit, .since = now};
  }

  void Update(LogIndex applied, absl::Time now) {
    if (goal_ && applied >= goal_->commit) {
      current_at_ = goal_->since;
      goal_.reset();
    }
    caught_up_ = now - current_at_ <= (caught_up_ ? 5 * near_ : near_);
  }

  bool caught_up() const { return caught_up_; }

 private:
  struct Goal {
    LogIndex commit = 0;
    absl::Time since;
  };

  const absl::Duration near_;
  std::optional<Goal> goal_;
  absl::Time current_at_ = absl::InfinitePast();  // all that was committed by then is applied
  bool caught_up_ = false;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_STATE_LAG_WATCH_H_
