#include "server/node/clocks/ticker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/common/logged_view.h"
#include "server/node/base/clock.h"
#include "server/node/base/thread_name.h"
#include "server/schedules/ticks.h"

namespace fila::node {
namespace {

// A new schedule or a new leader can wait this long for its first tick.
constexpr absl::Duration kLookInterval = absl::Milliseconds(200);
constexpr absl::Duration kCheckInterval = absl::Minutes(1);
constexpr absl::Duration kCommandTime = absl::Seconds(5);

}  // namespace

Ticker::Ticker(StoreReads* reads, std::function<bool()> leads, OwnCalls::Submit submit)
    : reads_(reads), leads_(std::move(leads)), calls_(std::move(submit)) {}

void Ticker::Start() {
  thread_ = std::thread([this] { Run(); });
}

void Ticker::Stop() {
  calls_.Stop();
  if (thread_.joinable()) thread_.join();
}

void Ticker::Run() {
  NameThisThread("fila:tick");
  for (absl::Duration pause = kLookInterval; calls_.Pause(pause);) pause = leads_() ? Tick() : kLookInterval;
}

absl::Duration Ticker::Tick() {
  const absl::Time now = absl::Now();
  absl::StatusOr<storage::v1::SchedulePage> due;
  std::string ticks;
  const bool planned = RunView("ticks", [&] {
    due = FindDue(now);
    if (due.ok() && !due->schedules().empty()) ticks = schedules::PlanTicks(*due, now);
  });
  if (!planned || !due.ok()) return kLookInterval;
  if (!ticks.empty()) {
    const std::optional<CallOutcome> outcome = calls_.Make(std::move(ticks), kCommandTime);
    return outcome && outcome->end == CallEnd::kDone ? absl::ZeroDuration() : kLookInterval;
  }
  if (due->next_look_us() == 0) return kLookInterval;
  return std::clamp(absl::FromUnixMicros(due->next_look_us()) - now, absl::ZeroDuration(), kLookInterval);
}

absl::StatusOr<storage::v1::SchedulePage> Ticker::FindDue(absl::Time now) {
  absl::StatusOr<storage::v1::SchedulePage> due =
      reads_->DueSchedules(absl::ToUnixMicros(now), schedules::kSchedulesPerCommandMax);
  if (!due.ok() || !due->schedules().empty() || MonotonicNow() < check_at_) return due;
  std::string from;
  do {
    absl::StatusOr<storage::v1::SchedulePage> page = reads_->ListSchedules(from, schedules::kSchedulesPerCommandMax);
    if (!page.ok()) return page.status();
    for (storage::v1::ScheduleState& schedule : *page->mutable_schedules()) {
      if (schedules::IsAhead(schedule, now)) due->add_schedules()->Swap(&schedule);
    }
    from = page->next();
  } while (!from.empty() && due->schedules_size() < schedules::kSchedulesPerCommandMax);
  if (from.empty()) check_at_ = MonotonicNow() + kCheckInterval;
  return due;
}

}  // namespace fila::node
