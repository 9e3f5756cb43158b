// What a node remembers of the work in one queue. Pure. All times are cluster times.
#ifndef FILA_SERVER_HEALTH_ACTIVITY_H_
#define FILA_SERVER_HEALTH_ACTIVITY_H_

#include <cstdint>

#include "absl/time/time.h"
#include "server/common/tasks/task_event.h"
#include "server/common/tasks/task_time.h"
#include "server/health/trend.h"

namespace fila::health {

// Tasks that were refused, have expired or have died count as news for this long.
inline constexpr absl::Duration kNewsSpan = absl::Minutes(15);

// Counts events until there was none for kNewsSpan.
class Episode {
 public:
  void Add(uint64_t count, absl::Time now);
  uint64_t At(absl::Time now) const { return now - last_ < kNewsSpan ? count_ : 0; }

 private:
  uint64_t count_ = 0;
  absl::Time last_ = absl::InfinitePast();
};

// How fast a number has changed in the last 30 to 60 seconds.
class Pace {
 public:
  void Add(int64_t change, absl::Time now);
  double PerSecond(absl::Time now) const;

 private:
  int64_t period_ = 0;
  int64_t current_ = 0;
  int64_t previous_ = 0;
};

struct Activity {
  void Add(const TaskEvent& event, absl::Time now);
  void Add(const TaskTime& time, absl::Time now);
  bool LosesTasks(absl::Time now) const { return tasks.IsBad(now) || expiries.IsBad(now); }

  TaskTotals totals;
  Trend tasks;     // acks against first failures, so a poison task counts once
  Trend attempts;  // acks against all failures
  Trend repair;    // the same, without the odd new task that gets through an outage
  Trend expiries;  // acks against ttls that ended
  Trend intake;    // added tasks against those that found the queue full
  Episode deaths;
  Episode refused_by_pause;
  Pace drain;               // leases minus added tasks
  double acks_of_hour = 0;  // in about the hour before the last ack
  absl::Duration longest_run;
  absl::Time acked_at = absl::InfinitePast();
  absl::Time failed_again_at = absl::InfinitePast();
  absl::Time died_at = absl::InfinitePast();
  absl::Time moved_at = absl::InfinitePast();  // an attempt began or ended
  absl::Time lost_at = absl::InfinitePast();   // many tasks had died while LosesTasks
};

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_ACTIVITY_H_
