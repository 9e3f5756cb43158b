// Knows what is on this node's disk. The journal reports synced positions; this class translates them into the end of
// the log and the promise. Pure.
#ifndef FILA_SERVER_REPLICA_LOG_DISK_TRACKER_H_
#define FILA_SERVER_REPLICA_LOG_DISK_TRACKER_H_

#include <cstdint>
#include <deque>
#include <utility>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::replica {

struct DiskState {
  Epoch promised;
  Epoch accepted;
  LogIndex last_index = 0;
  bool formed = false;

  friend bool operator==(const DiskState&, const DiskState&) = default;
};

// Not thread-safe.
class DiskTracker {
 public:
  explicit DiskTracker(const DiskState& state) : state_(state) {}

  const DiskState& state() const { return state_; }
  // Positions count the records that this process has appended, from 1.
  uint64_t last_position() const { return last_position_; }
  uint64_t synced_position() const { return synced_position_; }

  // Appends a record that takes the disk to the state `then`. Returns its position.
  uint64_t Append(const DiskState& then, absl::Time now) {
    if (synced_position_ == last_position_) awaited_since_ = now;
    ++last_position_;
    if (marks_.empty() || marks_.back().second != then) marks_.emplace_back(last_position_, then);
    return last_position_;
  }

  void OnSynced(uint64_t position, absl::Time now) {
    for (; !marks_.empty() && marks_.front().first <= position; marks_.pop_front()) state_ = marks_.front().second;
    synced_position_ = position;
    awaited_since_ = now;
  }

  // How long records have been waiting while no sync finished.
  absl::Duration Delay(absl::Time now) const {
    return synced_position_ == last_position_ ? absl::ZeroDuration() : now - awaited_since_;
  }

 private:
  DiskState state_;
  std::deque<std::pair<uint64_t, DiskState>> marks_;  // the positions where the state changes
  uint64_t last_position_ = 0;
  uint64_t synced_position_ = 0;
  absl::Time awaited_since_ = absl::InfinitePast();
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_DISK_TRACKER_H_
