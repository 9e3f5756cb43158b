// When a schedule ticks, and what it is due for.
//
// Ticks follow the leader's wall clock, because people mean that one. So leaders whose clocks differ can disagree about
// when a tick is due, but not about whether it was done: the state machine decides that
// (server/queue/machine/operations/schedules.cc).
#ifndef FILA_SERVER_SCHEDULES_TICKS_H_
#define FILA_SERVER_SCHEDULES_TICKS_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/storage/v1/schedule.pb.h"

namespace fila::schedules {

// How many schedules one command handles, and how many ticks of each.
inline constexpr int kSchedulesPerCommandMax = 100;
inline constexpr int kTicksAtOnceMax = 20;

// The first tick after `after`. InfiniteFuture if there is none. NOT_FOUND: this machine does not know the time zone.
absl::StatusOr<absl::Time> NextTick(const storage::v1::Schedule& schedule, absl::Time after);

// Whether it ticked by a clock that was far ahead, so its next tick may be far in the future.
bool IsAhead(const storage::v1::ScheduleState& schedule, absl::Time now);

// The id of the task that a tick adds.
std::string TaskIdOf(const std::string& schedule, absl::Time tick);

// The serialized command for what these schedules are due for. One that is ahead only gets its next tick corrected.
std::string PlanTicks(const storage::v1::SchedulePage& due, absl::Time now);

}  // namespace fila::schedules

#endif  // FILA_SERVER_SCHEDULES_TICKS_H_
