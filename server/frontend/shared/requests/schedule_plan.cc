#include "server/frontend/shared/requests/schedule_plan.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "common/time/time_text.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/option_plan.h"
#include "server/schedules/cron.h"
#include "server/schedules/ticks.h"

namespace fila::api {
namespace {

constexpr absl::Duration kIntervalMax = absl::Hours(366 * 24);
// An expression that lists every value of every field has about 400. Stored schedules can be longer, and still tick.
constexpr size_t kCronBytesMax = 1024;

Refusal CopyTimes(const v1::Schedule& from, absl::Time now, storage::v1::Schedule* to, int64_t* next_us) {
  if (from.cron().empty() && IsZero(from.every())) {
    return BadField("schedule.when", "WHEN_MISSING", "must be \"cron\" or \"every\"");
  }
  if (from.has_every()) {
    if (!from.time_zone().empty()) return BadField("schedule.time_zone", "TIME_ZONE_UNUSED", "is only for \"cron\"");
    const std::optional<absl::Duration> every = ToDuration(from.every());
    if (!every || *every < absl::Seconds(1) || *every > kIntervalMax) {
      return BadField("schedule.every", "EVERY_OUT_OF_RANGE", "must be from 1s to 366 days (31622400s)");
    }
    to->set_every_us(ToMicrosUp(*every));
    to->set_start_us(absl::ToUnixSeconds(now) * 1'000'000);
  } else {
    if (from.cron().size() > kCronBytesMax) {
      return BadField("schedule.cron", "CRON_INVALID", absl::StrCat("must have at most ", kCronBytesMax, " bytes"));
    }
    const absl::StatusOr<schedules::Cron> cron = schedules::Cron::Parse(from.cron());
    if (!cron.ok()) return BadField("schedule.cron", "CRON_INVALID", std::string(cron.status().message()));
    to->set_cron(from.cron());
    if (!from.time_zone().empty()) {
      const absl::StatusOr<absl::TimeZone> zone = ParseTimeZone(from.time_zone());
      if (!zone.ok()) return BadField("schedule.time_zone", "TIME_ZONE_UNKNOWN", std::string(zone.status().message()));
      to->set_time_zone(zone->name());
    }
  }
  const absl::StatusOr<absl::Time> next = schedules::NextTick(*to, now);
  if (!next.ok()) {
    return BadField("schedule.time_zone", "TIME_ZONE_UNKNOWN",
                    "must be a name that the node's system knows (package tzdata), such as \"Europe/Lisbon\"");
  }
  if (*next == absl::InfiniteFuture()) {
    return BadField("schedule.cron", "CRON_NEVER", "must match a day that exists");
  }
  *next_us = absl::ToUnixMicros(*next);
  return std::nullopt;
}

Refusal CopyOverlap(const v1::Schedule& from, storage::v1::Schedule* to) {
  if (!v1::Overlap_IsValid(from.overlap())) {
    return BadField("schedule.overlap", "OVERLAP_INVALID", "must be OVERLAP_ALLOW (1) or OVERLAP_SKIP (2)");
  }
  if (from.overlap() == v1::OVERLAP_SKIP) to->set_skip_overlap(true);
  return std::nullopt;
}

bool IsInGroup(const storage::v1::ScheduleState& state) {
  const auto& tasks = state.schedule().enqueue().tasks();
  return !tasks.empty() && !tasks[0].group().empty();
}

std::string ProblemOf(const storage::v1::ScheduleState& state) {
  switch (state.problem()) {
    case storage::v1::SCHEDULE_PROBLEM_QUEUE_PAUSED:
      return "the queue is paused";
    case storage::v1::SCHEDULE_PROBLEM_QUEUE_FULL:
      return IsInGroup(state) ? "the queue or the task's group is full" : "the queue is full";
    case storage::v1::SCHEDULE_PROBLEM_TIME_ZONE:
      return absl::StrCat("the leader does not know the time zone ", state.schedule().time_zone(), " (package tzdata)");
    default:
      return "";
  }
}

}  // namespace

Refusal PlanSchedule(const v1::CreateScheduleRequest& request, const ApiSettings& settings, absl::Time now,
                     storage::v1::ChangeScheduleCommand* command) {
  const v1::Schedule& from = request.schedule();
  if (Refusal refusal = CheckScheduleName(from.name(), "schedule.name")) return refusal;
  if (!v1::MissedTicks_IsValid(from.missed())) {
    return BadField("schedule.missed", "MISSED_INVALID",
                    "must be MISSED_TICKS_SKIP (1), MISSED_TICKS_LATEST (2) or MISSED_TICKS_ALL (3)");
  }
  if (!from.task().traceparent().empty() || !from.task().tracestate().empty()) {
    return BadField("schedule.task.traceparent", "TRACE_NOT_ALLOWED",
                    "must be empty, as must tracestate: every tick would join the same trace");
  }
  if (!from.task().set().empty()) {
    return BadField("schedule.task.set", "SET_NOT_ALLOWED", "must be empty: this task can't join a set");
  }
  storage::v1::Schedule* to = command->mutable_create();
  int64_t next_us = 0;
  if (Refusal refusal = CopyTimes(from, now, to, &next_us)) return refusal;
  if (Refusal refusal = FillLaterEnqueue(from.queue(), from.task(), settings, now, to->mutable_enqueue())) {
    return InField("schedule", *std::move(refusal));
  }
  if (Refusal refusal = CopyOverlap(from, to)) return refusal;
  const bool unset = from.missed() == v1::MISSED_TICKS_UNSPECIFIED;
  to->set_missed(unset ? storage::v1::MISSED_TICKS_LATEST : static_cast<storage::v1::MissedTicks>(from.missed()));
  to->set_late_us(absl::ToInt64Microseconds(kTickLate));
  command->set_name(from.name());
  command->set_request_id(MakeUuid());
  command->set_next_us(next_us);
  return std::nullopt;
}

Refusal PlanListSchedules(const v1::ListSchedulesRequest& request, const ApiSettings&, int* page_size) {
  if (request.page_size() > kPageSizeMax) {
    return BadField("page_size", "PAGE_SIZE_OUT_OF_RANGE", "must be 1-1,000; 0 means 100");
  }
  *page_size = static_cast<int>(request.page_size() > 0 ? request.page_size() : kPageSizeDefault);
  return std::nullopt;
}

Refusal PlanRunSchedule(const v1::RunScheduleRequest& request, const ApiSettings&, RunPlan* plan) {
  if (!request.task_id().empty() && !IsTaskId(request.task_id())) return BadTaskId("task_id");
  if (Refusal refusal = CheckRequestId(request.request_id())) return refusal;
  plan->task_id = request.task_id().empty() ? MakeUuid() : request.task_id();
  plan->request = HashOfRequestId(request.request_id());
  return CheckScheduleName(request.name(), "name");
}

void FillSchedule(const storage::v1::ScheduleState& from, v1::ListedSchedule* to) {
  const storage::v1::Schedule& definition = from.schedule();
  v1::Schedule* schedule = to->mutable_schedule();
  schedule->set_name(from.name());
  if (definition.cron().empty()) {
    *schedule->mutable_every() = ToProto(absl::Microseconds(definition.every_us()));
  } else {
    schedule->set_cron(definition.cron());
    schedule->set_time_zone(definition.time_zone());
  }
  schedule->set_queue(definition.enqueue().queue());
  schedule->set_missed(static_cast<v1::MissedTicks>(definition.missed()));
  schedule->set_overlap(definition.skip_overlap() ? v1::OVERLAP_SKIP : v1::OVERLAP_ALLOW);
  const storage::v1::TaskToAdd& task = definition.enqueue().tasks(0);
  v1::NewTask* shown = schedule->mutable_task();
  shown->set_payload(task.payload());
  for (const storage::v1::Header& header : task.headers()) (*shown->mutable_headers())[header.name()] = header.value();
  FillOptions(task, shown);
  to->set_paused(from.paused());
  if (from.next_us() != 0) *to->mutable_next_time() = ToProto(absl::FromUnixMicros(from.next_us()));
  if (from.last_us() != 0) *to->mutable_last_time() = ToProto(absl::FromUnixMicros(from.last_us()));
  to->set_tasks(from.tasks());
  to->set_skipped(from.skipped());
  to->set_problem(ProblemOf(from));
}

}  // namespace fila::api
