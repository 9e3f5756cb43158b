// Tells refused callers when to come back. If all came back after the same short time, a node could spend most of its
// time refusing them again. So each caller gets its own time, and the times follow each other a little slower than the
// node finishes calls.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_RETRY_PACER_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_RETRY_PACER_H_

#include <algorithm>

#include "absl/time/time.h"

namespace fila::api {

// Not thread-safe: only the replier's thread uses it.
class RetryPacer {
 public:
  static constexpr absl::Duration kSoonest = absl::Milliseconds(100);
  static constexpr absl::Duration kLatest = absl::Seconds(5);
  // One refused caller comes back for this many finished calls. The others are from callers that were not refused.
  static constexpr int kFinishedPerReturn = 4;
  static constexpr double kRateMin = 400;  // finished calls per second

  void OnFinished(absl::Time now) {
    ++finished_;
    const absl::Duration counted = now - counted_from_;
    if (counted < absl::Seconds(1) && counted >= absl::ZeroDuration()) return;
    rate_ = std::max(kRateMin, finished_ / absl::ToDoubleSeconds(std::max(counted, absl::Seconds(1))));
    finished_ = 0;
    counted_from_ = now;
  }

  // Returns how long the refused caller should wait.
  absl::Duration OnRefused(absl::Time now) {
    next_ = std::clamp(next_ + absl::Seconds(kFinishedPerReturn / rate_), now + kSoonest, now + kLatest);
    return next_ - now;
  }

 private:
  double finished_ = 0;
  absl::Time counted_from_ = absl::InfinitePast();
  double rate_ = kRateMin;
  absl::Time next_ = absl::InfinitePast();  // the last time given to a caller
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_RETRY_PACER_H_
