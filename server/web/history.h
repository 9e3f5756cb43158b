// What the web page shows of the last day: rates, and times without a leader. Uses no clock.
#ifndef FILA_SERVER_WEB_HISTORY_H_
#define FILA_SERVER_WEB_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::web {

inline constexpr absl::Duration kSampleInterval = absl::Seconds(5);
// 15 minutes.
inline constexpr size_t kSamplesMax = 180;
// 24 hours and the current minute.
inline constexpr size_t kMinutesMax = 24 * 60 + 1;
inline constexpr size_t kOutagesMax = 50;

// Counts since the start of the process, and what is in the queues now.
struct Totals {
  uint64_t enqueued = 0;
  uint64_t leased = 0;
  uint64_t acked = 0;
  uint64_t failed = 0;
  uint64_t tasks = 0;              // unfinished ones
  absl::Duration oldest_age = {};  // of the oldest ready task
};

// Per second, since the previous sample.
struct Sample {
  absl::Time time;
  double enqueued = 0;
  double leased = 0;
  double acked = 0;
  double failed = 0;
  uint64_t tasks = 0;
  absl::Duration oldest_age;
};

// The samples of one minute of the clock.
struct Minute {
  // The highest of each value, because an average would hide a short spike. Its time is the start of the minute.
  Sample peak;
  uint64_t failed_attempts = 0;
};
static_assert(kMinutesMax * sizeof(Minute) < 128 << 10);

// A time in which the node had no working leader, also before it noticed that. A planned handover has length 0.
struct Outage {
  absl::Time start;
  std::optional<absl::Duration> length;  // empty while it lasts
  NodeId leader = kNoNode;               // who led afterwards
};

struct Recent {
  std::deque<Sample> samples;               // oldest first
  std::deque<Outage> outages;               // newest first
  std::optional<absl::Time> outages_since;  // none is missing from then on; empty until there is a leader
};

// Thread-safe.
class History {
 public:
  // Call this every kSampleInterval.
  void Add(absl::Time now, const Totals& totals);
  // Call this when the leader may have changed. `leader` kNoNode: none is known. If it has changed,
  // `failed_at` is when the one before ceased to work.
  void SetLeader(absl::Time now, NodeId leader, absl::Time failed_at);

  Recent Read() const;
  // Oldest first.
  std::deque<Minute> ReadDay() const;

 private:
  void AddToDay(const Sample& sample, uint64_t failed_attempts);

  mutable std::mutex mutex_;
  std::optional<absl::Time> added_at_;
  Totals added_;
  NodeId leader_ = kNoNode;  // the last known one
  absl::Time leader_since_;
  Recent recent_;
  std::deque<Minute> day_;
};

}  // namespace fila::web

#endif  // FILA_SERVER_WEB_HISTORY_H_
