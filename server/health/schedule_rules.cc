#include "server/health/schedule_rules.h"

#include "absl/strings/str_cat.h"
#include "server/health/words.h"

namespace fila::health {
namespace {

constexpr absl::Duration kTickLateMax = absl::Minutes(5);
constexpr absl::Duration kSkippingMax = absl::Hours(1);

}  // namespace

std::string WhyStuck(const storage::v1::ScheduleState& state, absl::Time now,
                     const std::function<bool()>& last_task_is_open) {
  if (state.paused() || state.problem() == storage::v1::SCHEDULE_PROBLEM_QUEUE_PAUSED) return "";
  const auto it = [&](const auto&... words) { return absl::StrCat("Schedule ", state.name(), " ", words..., "."); };
  if (state.problem() == storage::v1::SCHEDULE_PROBLEM_QUEUE_FULL) return it("finds the queue full");
  if (state.problem() == storage::v1::SCHEDULE_PROBLEM_TIME_ZONE) return it("has a time zone that the leader lacks");
  const absl::Duration late = now - absl::FromUnixMicros(state.next_us());
  if (state.next_us() != 0 && late > kTickLateMax) return it("is ", Lasting(late), " late");
  const bool skips = state.schedule().skip_overlap() && state.skipped() > 0 && !state.last_task_id().empty() &&
                     absl::Microseconds(state.ticked_us() - state.last_us()) > kSkippingMax;
  if (!skips || !last_task_is_open()) return "";
  return it("skips its runs, because the one from ", Lasting(now - absl::FromUnixMicros(state.last_us())),
            " ago has not ended");
}

}  // namespace fila::health
