// The entries that were handed to the state machine and are not yet reported as applied. Pure.
#ifndef FILA_SERVER_REPLICA_LOG_APPLY_WINDOW_H_
#define FILA_SERVER_REPLICA_LOG_APPLY_WINDOW_H_

#include <cstdint>
#include <deque>
#include <utility>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/replica/options.h"

namespace fila::replica {

// Not thread-safe.
class ApplyWindow {
 public:
  explicit ApplyWindow(LogIndex applied) : last_given_(applied) {}

  // The newest entry that the task state reflects, or will once the state machine has caught up.
  LogIndex last_given() const { return last_given_; }
  bool HasRoom(const Limits& limits) const {
    return bytes_ < limits.apply_bytes && sizes_.size() < limits.apply_entries;
  }

  void Give(LogIndex index, uint64_t bytes, absl::Time now) {
    if (sizes_.empty()) moved_at_ = now;
    last_given_ = index;
    sizes_.emplace_back(index, bytes);
    bytes_ += bytes;
  }

  void OnApplied(LogIndex applied, absl::Time now) {
    moved_at_ = now;
    for (; !sizes_.empty() && sizes_.front().first <= applied; sizes_.pop_front()) bytes_ -= sizes_.front().second;
  }

  // A copy of another node's task state replaced this node's. A damaged one may have left entries unreported.
  void OnInstalled(LogIndex applied) { *this = ApplyWindow(applied); }

  bool StoodStillFor(absl::Duration patience, absl::Time now) const {
    return !sizes_.empty() && now >= moved_at_ + patience;
  }

 private:
  LogIndex last_given_;
  std::deque<std::pair<LogIndex, uint64_t>> sizes_;
  uint64_t bytes_ = 0;
  absl::Time moved_at_ = absl::InfinitePast();  // when it last reported, or got work while idle
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_APPLY_WINDOW_H_
