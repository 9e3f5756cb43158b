// Keeps producers that wait for their answers together in one batch. Pure.
//
// Such producers all come back within a moment after a batch is answered. If the first of them got a batch of its own,
// the rest would wait behind it, and each small batch costs the same syncs, messages and wake-ups as a large one. So
// the leader holds enqueues until about as many bytes wait as were in progress since its last batch. It waits for the
// answer to that batch, and then at most as long as the batch took.
//
// Other producers don't come back, and holding only delays them. So after each wait in vain, it holds nothing for twice
// as many batches as the last time. A wait that succeeds halves that pause, unless much arrived before the answer: a
// steady flow fills a batch too, but gains nothing from it.
#ifndef FILA_SERVER_REPLICA_CALLS_GATHERING_H_
#define FILA_SERVER_REPLICA_CALLS_GATHERING_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::replica {

// A batch of this size is worth its cost, and is never held.
inline constexpr uint64_t kGatheredBytesMax = uint64_t{64} << 10;
inline constexpr size_t kGatheredCallsMax = 256;

// Not thread-safe.
class Gathering {
 public:
  struct Batch {
    LogIndex index = 0;
    size_t calls = 0;
    uint64_t enqueue_bytes = 0;
  };

  // `wait_max` limits both the wait for an answer and the wait after it. Zero: nothing is ever held.
  explicit Gathering(absl::Duration wait_max) : wait_max_(wait_max) {}

  // Whether enqueues of this size should wait for more. If so, ask again when more arrive, and at until().
  bool Holds(uint64_t waiting_bytes, absl::Time now) {
    if (paused_batches_ > 0) return false;
    expected_bytes_ = std::max(expected_bytes_, waiting_bytes + unanswered_.enqueue_bytes);
    if (unanswered_.index != 0) early_bytes_ = waiting_bytes;
    const bool complete = waiting_bytes >= expected_bytes_ - expected_bytes_ / 8;  // sizes vary a little
    if (!complete && now < until_) {
      holding_ = true;
      return true;
    }
    const bool came_back = complete && early_bytes_ <= expected_bytes_ / 4;
    if (holding_ && came_back) next_pause_ = std::max(next_pause_ / 2, uint32_t{1});
    if (holding_ && !complete) paused_batches_ = next_pause_ = std::min(2 * next_pause_, kPauseBatchesMax);
    holding_ = false;
    return false;
  }

  void OnProposed(const Batch& batch, absl::Time now) {
    if (paused_batches_ > 0) --paused_batches_;
    holding_ = false;
    unanswered_ = batch;
    early_bytes_ = 0;
    // A lone producer has nobody to wait for, even if its next task is smaller.
    expected_bytes_ = batch.calls > 1 ? batch.enqueue_bytes : 0;
    proposed_at_ = now;
    until_ = now + wait_max_;
  }

  void OnAnswered(LogIndex index, absl::Time now) {
    if (index != unanswered_.index) return;
    unanswered_ = {};
    until_ = now + std::min(now - proposed_at_, wait_max_);
  }

  absl::Time until() const { return holding_ ? until_ : absl::InfiniteFuture(); }

 private:
  static constexpr uint32_t kPauseBatchesMax = 1024;

  const absl::Duration wait_max_;
  Batch unanswered_;  // the last batch, until it is answered
  absl::Time proposed_at_;
  uint64_t expected_bytes_ = 0;
  uint64_t early_bytes_ = 0;  // arrived before the last batch was answered
  bool holding_ = false;
  absl::Time until_ = absl::InfinitePast();
  uint32_t paused_batches_ = 0;
  uint32_t next_pause_ = 1;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_GATHERING_H_
