#include "server/health/activity.h"

#include <algorithm>

namespace fila::health {
namespace {

constexpr int64_t kPacePeriodSeconds = 30;
// An outage is over when a retry succeeds, or this many other tasks in a row.
constexpr uint64_t kRepairStreakMin = 5;

}  // namespace

void Episode::Add(uint64_t count, absl::Time now) {
  count_ = At(now) + count;
  last_ = now;
}

void Pace::Add(int64_t change, absl::Time now) {
  if (const int64_t period = absl::ToUnixSeconds(now) / kPacePeriodSeconds; period > period_) {
    previous_ = period == period_ + 1 ? current_ : 0;
    current_ = 0;
    period_ = period;
  }
  current_ += change;
}

double Pace::PerSecond(absl::Time now) const {
  Pace pace = *this;
  pace.Add(0, now);
  const int64_t seconds = kPacePeriodSeconds + absl::ToUnixSeconds(now) % kPacePeriodSeconds;
  return static_cast<double>(pace.previous_ + pace.current_) / static_cast<double>(seconds);
}

void Activity::Add(const TaskEvent& event, absl::Time now) {
  const uint32_t count = event.tasks;
  switch (event.kind) {
    case TaskEvent::kAdded:
      drain.Add(-int64_t{count}, now);
      refused_by_pause = {};
      return intake.AddGood(count, now);
    case TaskEvent::kRefusedFull:
      totals.refused += count;
      return intake.AddBad(count, now);
    case TaskEvent::kRefusedPaused:
      totals.refused += count;
      return refused_by_pause.Add(count, now);
    case TaskEvent::kAcked:
    case TaskEvent::kAckedRetry:
      totals.acked += count;
      acks_of_hour = acks_of_hour * Faded(now - acked_at, absl::Hours(1)) + count;
      acked_at = now;
      for (Trend* trend : {&tasks, &attempts, &expiries}) trend->AddGood(count, now);
      if (event.kind == TaskEvent::kAckedRetry || attempts.good_streak() >= kRepairStreakMin)
        repair.AddGood(count, now);
      return;
    case TaskEvent::kFailedFirst:
    case TaskEvent::kFailedAgain:
      if (event.kind == TaskEvent::kFailedFirst) tasks.AddBad(count, now);
      if (event.kind == TaskEvent::kFailedAgain) failed_again_at = now;
      totals.failed += count;
      repair.AddBad(count, now);
      return attempts.AddBad(count, now);
    case TaskEvent::kExpired:
      totals.expired += count;
      return expiries.AddBad(count, now);
    case TaskEvent::kFirstDead:
      deaths = {};
      lost_at = absl::InfinitePast();
      [[fallthrough]];
    case TaskEvent::kMoreDead:
      totals.dead += count;
      deaths.Add(count, now);
      died_at = now;
      if (deaths.At(now) >= kBadOutcomesMin && LosesTasks(now)) lost_at = now;
      return;
  }
}

void Activity::Add(const TaskTime& time, absl::Time now) {
  moved_at = now;
  if (time.phase == TaskPhase::kWaited) return drain.Add(time.tasks, now);
  longest_run = std::max(longest_run, absl::Microseconds(static_cast<int64_t>(time.duration_us)));
}

}  // namespace fila::health
