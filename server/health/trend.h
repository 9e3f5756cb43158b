// Says whether a series of good and bad outcomes has gone bad, in constant space. Pure.
//
// A fixed window would not do: a busy queue's successes would hide an outage for minutes, and a quiet queue's window
// would be empty. So old outcomes only give way to new ones, and a series that stops keeps its verdict.
#ifndef FILA_SERVER_HEALTH_TREND_H_
#define FILA_SERVER_HEALTH_TREND_H_

#include <cstdint>

#include "absl/time/time.h"

namespace fila::health {

// Fewer bad outcomes among good ones are never a trend.
inline constexpr uint64_t kBadOutcomesMin = 10;

// Whether `bad` is at least a quarter of all.
bool IsLargeShare(double bad, double good);
// Whether so many bad outcomes in a row mean something, after so many good ones. One can be enough, and 20 always are.
bool IsLongStreak(uint64_t bad, double good_before);
// What is left of a weight of 1 after `time`.
double Faded(absl::Duration time, absl::Duration mean_life);

class Trend {
 public:
  void AddGood(uint64_t count, absl::Time now);
  void AddBad(uint64_t count, absl::Time now);

  // A large share of the recent outcomes is bad. Recent are those of the last seconds, and at least the last 50.
  bool IsOftenBad(absl::Time now) const;
  // The last outcome was bad, and none was good for a few seconds.
  bool HasStopped(absl::Time now) const;
  // It is often bad, or has stopped with a long streak.
  bool IsBad(absl::Time now) const;

  uint64_t streak() const { return bad_streak_; }
  uint64_t good_streak() const { return good_streak_; }
  uint64_t recent_bad() const;
  absl::Time bad_at() const { return bad_at_; }

 private:
  void Fade(absl::Time now);
  bool HasRecovered(absl::Time now) const;

  double good_ = 0;  // weights of the recent outcomes
  double bad_ = 0;
  double good_of_minutes_ = 0;
  double good_share_ = 1;  // at the last bad outcome
  uint64_t good_streak_ = 0;
  uint64_t bad_streak_ = 0;
  absl::Time good_at_ = absl::InfinitePast();
  absl::Time bad_at_ = absl::InfinitePast();
};

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_TREND_H_
