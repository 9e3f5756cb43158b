// Checks the requests of ScheduleService, and turns schedules into what the log and the callers see. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_SCHEDULE_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_SCHEDULE_PLAN_H_

#include <string>

#include "absl/time/time.h"
#include "fila/storage/v1/schedule.pb.h"
#include "fila/v1/schedule.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// A tick that is this late was missed.
inline constexpr absl::Duration kTickLate = absl::Minutes(1);

// Fills in the command that creates the schedule. `now` is the wall clock.
Refusal PlanSchedule(const v1::CreateScheduleRequest& request, const ApiSettings& settings, absl::Time now,
                     storage::v1::ChangeScheduleCommand* command);

struct RunPlan {
  std::string task_id;
  uint32_t request = 0;  // as in storage::v1::TaskToAdd
};

// These fill in the default if the request has no value.
Refusal PlanListSchedules(const v1::ListSchedulesRequest& request, const ApiSettings& settings, int* page_size);
Refusal PlanRunSchedule(const v1::RunScheduleRequest& request, const ApiSettings& settings, RunPlan* plan);

void FillSchedule(const storage::v1::ScheduleState& from, v1::ListedSchedule* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_SCHEDULE_PLAN_H_
