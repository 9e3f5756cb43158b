// How much work to have in progress at the same time: additive increase, multiplicative decrease (Chiu and Jain, 1989).
// Work that finishes in time raises the limit a little. A sign of overload lowers it at once. So it stays near what the
// other side can do, and several users who share it get similar shares. TCP works in the same way.
#ifndef FILA_COMMON_BASE_AIMD_LIMIT_H_
#define FILA_COMMON_BASE_AIMD_LIMIT_H_

#include <algorithm>

#include "absl/time/time.h"

namespace fila {

// A plain value without a clock. The unit of work is up to the caller.
class AimdLimit {
 public:
  // The effect of a lower limit shows after about this long. Until then, signs of overload don't lower it again.
  static constexpr absl::Duration kReaction = absl::Milliseconds(500);
  static constexpr double kDecrease = 0.7;

  struct Range {
    double least;  // the limit never falls below this
    double first;
    double most;
    double step;  // increase for each time that as much work as the limit was finished
  };

  explicit AimdLimit(const Range& range) : range_(range), limit_(range.first) {}

  double limit() const { return limit_; }

  // Some work finished in time, while `open` was in progress, including itself. A limit that nobody needs stays as it
  // is.
  void OnFinished(double work, double open) {
    if (open >= limit_ / 2) limit_ = std::min(range_.most, limit_ + range_.step * work / limit_);
  }

  void OnOverload(absl::Time now) {
    if (now < lowered_at_ + kReaction) return;
    limit_ = std::max(range_.least, kDecrease * limit_);
    lowered_at_ = now;
  }

 private:
  Range range_;
  double limit_;
  absl::Time lowered_at_ = absl::InfinitePast();
};

}  // namespace fila

#endif  // FILA_COMMON_BASE_AIMD_LIMIT_H_
