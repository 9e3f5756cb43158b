#include "server/schedules/ticks.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/time/time_text.h"
#include "fila/storage/v1/command.pb.h"
#include "server/schedules/cron.h"

namespace fila::schedules {
namespace {

using storage::v1::Schedule;
using storage::v1::ScheduleState;
using storage::v1::Tick;

constexpr absl::Duration kClockErrorMax = absl::Minutes(1);

// Abseil never tries a zone again that it has failed to load. ParseTimeZone looks for the file first, so it finds one
// that was installed later. That takes time, so the zones that it has found are kept here.
std::optional<absl::TimeZone> FindZone(const std::string& name) {
  static std::mutex mutex;
  static auto* const found = new std::map<std::string, absl::TimeZone>;
  const std::lock_guard lock(mutex);
  if (const auto known = found->find(name); known != found->end()) return known->second;
  // Earlier releases also accepted paths, and names that depend on the machine.
  const bool is_odd = absl::StartsWith(name, "/") || absl::EndsWith(name, "localtime") || name == "posixrules" ||
                      name.find_first_of(":.") != std::string::npos || absl::StrContains(name, "//");
  if (absl::TimeZone zone; is_odd && absl::LoadTimeZone(name, &zone)) return zone;
  const absl::StatusOr<absl::TimeZone> zone = ParseTimeZone(name);
  if (!zone.ok()) return std::nullopt;
  return found->emplace(name, *zone).first->second;
}

// The times of one schedule.
class Times {
 public:
  static absl::StatusOr<Times> Of(const Schedule& schedule) {
    Times times(schedule);
    if (schedule.cron().empty()) return times;
    absl::StatusOr<Cron> cron = Cron::Parse(schedule.cron());
    if (!cron.ok()) return cron.status();
    times.cron_ = *std::move(cron);
    if (schedule.time_zone().empty()) return times;
    const std::optional<absl::TimeZone> zone = FindZone(schedule.time_zone());
    if (!zone) return absl::NotFoundError(absl::StrCat("no time zone ", schedule.time_zone()));
    times.zone_ = *zone;
    return times;
  }

  absl::Time After(absl::Time time) const {
    if (!schedule_->cron().empty()) return cron_.Next(time, zone_);
    const absl::Time start = absl::FromUnixMicros(schedule_->start_us());
    const absl::Duration every = absl::Microseconds(schedule_->every_us());
    absl::Duration rest;
    const int64_t passed = absl::IDivDuration(time - start, every, &rest);
    // The start is in the future if a clock was ahead when the schedule was made.
    return start + every * (rest < absl::ZeroDuration() ? passed : passed + 1);
  }

  // The last tick up to `time`. `known` is one.
  absl::Time LastUpTo(absl::Time time, absl::Time known) const {
    for (absl::Duration back = absl::Minutes(1); known + back < time; back *= 2) {
      if (const absl::Time found = After(time - back); found <= time) {
        known = std::max(known, found);
        break;
      }
    }
    for (absl::Time next = After(known); next <= time; next = After(next)) known = next;
    return known;
  }

 private:
  explicit Times(const Schedule& schedule) : schedule_(&schedule) {}

  const Schedule* schedule_;
  Cron cron_;
  absl::TimeZone zone_ = absl::UTCTimeZone();
};

// The first tick that still counts.
absl::Time SkipMissed(const Schedule& schedule, const Times& times, absl::Time next, absl::Time now) {
  const absl::Time on_time = now - absl::Microseconds(schedule.late_us());
  if (next >= on_time) return next;
  switch (schedule.missed()) {
    case storage::v1::MISSED_TICKS_SKIP:
      next = times.LastUpTo(now, next);
      return next >= on_time ? next : times.After(now);
    case storage::v1::MISSED_TICKS_LATEST:
      return times.LastUpTo(now, next);
    default:
      return next;
  }
}

void PlanTick(const ScheduleState& state, absl::Time now, Tick* tick) {
  tick->set_schedule(state.name());
  tick->set_number(state.number());
  tick->set_seen_us(state.next_us());
  tick->set_next_us(state.next_us());
  const absl::StatusOr<Times> times = Times::Of(state.schedule());
  tick->set_now_us(absl::ToUnixMicros(now));
  if (!times.ok()) return tick->set_problem(storage::v1::SCHEDULE_PROBLEM_TIME_ZONE);
  absl::Time next = SkipMissed(state.schedule(), *times, absl::FromUnixMicros(state.next_us()), now);
  if (IsAhead(state, now)) next = times->After(now);
  for (; next <= now && tick->tasks_size() < kTicksAtOnceMax; next = times->After(next)) {
    storage::v1::TickTask* task = tick->add_tasks();
    task->set_time_us(absl::ToUnixMicros(next));
    task->set_task_id(TaskIdOf(state.name(), next));
  }
  tick->set_next_us(absl::ToUnixMicros(next));
}

}  // namespace

absl::StatusOr<absl::Time> NextTick(const Schedule& schedule, absl::Time after) {
  const absl::StatusOr<Times> times = Times::Of(schedule);
  if (!times.ok()) return times.status();
  return times->After(after);
}

bool IsAhead(const ScheduleState& schedule, absl::Time now) {
  const absl::Time latest = now + kClockErrorMax;
  if (schedule.paused() || absl::FromUnixMicros(schedule.next_us()) <= latest) return false;
  if (absl::FromUnixMicros(schedule.ticked_us()) > latest) return true;
  const absl::StatusOr<Times> times = Times::Of(schedule.schedule());
  return times.ok() && absl::FromUnixMicros(schedule.next_us()) > times->After(latest);
}

std::string TaskIdOf(const std::string& schedule, absl::Time tick) {
  return absl::StrCat(schedule, "@", absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", tick, absl::UTCTimeZone()));
}

std::string PlanTicks(const storage::v1::SchedulePage& due, absl::Time now) {
  storage::v1::Command command;
  for (const ScheduleState& schedule : due.schedules()) PlanTick(schedule, now, command.mutable_tick()->add_ticks());
  return command.SerializeAsString();
}

}  // namespace fila::schedules
