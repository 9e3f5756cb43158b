// Judges whether a schedule adds its tasks. Pure.
#ifndef FILA_SERVER_HEALTH_SCHEDULE_RULES_H_
#define FILA_SERVER_HEALTH_SCHEDULE_RULES_H_

#include <functional>
#include <string>

#include "absl/time/time.h"
#include "fila/storage/v1/schedule.pb.h"

namespace fila::health {

// A sentence, or nothing if all is well. `now` is wall-clock time. `last_task_is_open` takes a read.
std::string WhyStuck(const storage::v1::ScheduleState& state, absl::Time now,
                     const std::function<bool()>& last_task_is_open);

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_SCHEDULE_RULES_H_
