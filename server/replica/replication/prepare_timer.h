// Measures how long one follower takes to prepare an entry, from the PREPARE to its PREPARE_OK (rule "Prepare").
// Pure.
#ifndef FILA_SERVER_REPLICA_REPLICATION_PREPARE_TIMER_H_
#define FILA_SERVER_REPLICA_REPLICATION_PREPARE_TIMER_H_

#include <algorithm>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::replica {

// Times one entry at a time. Not thread-safe.
class PrepareTimer {
 public:
  void OnSent(LogIndex last_index, absl::Time now) {
    last_sent_at_ = now;
    if (timed_ != 0) return;
    timed_ = last_index;
    timed_since_ = now;
  }

  void OnPrepared(LogIndex last_index, absl::Time now) {
    if (timed_ == 0 || last_index < timed_) return;
    average_ += (now - timed_since_ - average_) / kSamplesAveraged;
    timed_ = 0;
  }

  // The recent average. A follower that has stopped answering looks slower and slower.
  absl::Duration Expected(absl::Time now) const {
    return timed_ == 0 ? average_ : std::max(average_, now - timed_since_);
  }
  absl::Time last_sent_at() const { return last_sent_at_; }

 private:
  static constexpr int kSamplesAveraged = 4;

  LogIndex timed_ = 0;  // 0: none
  absl::Time timed_since_;
  absl::Time last_sent_at_ = absl::InfinitePast();
  absl::Duration average_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_REPLICATION_PREPARE_TIMER_H_
