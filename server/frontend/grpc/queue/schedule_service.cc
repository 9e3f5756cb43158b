// fila.v1.ScheduleService.
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"
#include "server/frontend/shared/requests/schedule_plan.h"
#include "server/frontend/shared/requests/warnings.h"
#include "server/schedules/ticks.h"

namespace fila::api {
namespace {

using storage::v1::SchedulePage;
using storage::v1::ScheduleState;

template <typename Response>
void SetNext(const storage::v1::ScheduleOutcome& outcome, Response* response) {
  if constexpr (requires { response->mutable_next_time(); }) {
    if (outcome.next_us() != 0) *response->mutable_next_time() = ToProto(absl::FromUnixMicros(outcome.next_us()));
  }
}

template <typename Response>
grpc::Status AnswerSchedule(const std::string& name, const storage::v1::CommandResult& result, Response* response) {
  switch (result.schedule().status()) {
    case storage::v1::SCHEDULE_STATUS_OK:
      response->set_index(result.schedule().index());
      SetNext(result.schedule(), response);
      return grpc::Status::OK;
    case storage::v1::SCHEDULE_STATUS_NOT_FOUND:
      return ToGrpcStatus(ScheduleNotFound(name));
    case storage::v1::SCHEDULE_STATUS_DIFFERENT:
      return ToGrpcStatus(ScheduleDiffers(name));
    case storage::v1::SCHEDULE_STATUS_DISK_LOW:
      return ToGrpcStatus(FromCallEnd(CallEnd::kDiskLow));
    default:
      return ToGrpcStatus(Unreadable());
  }
}

grpc::ServerUnaryReactor* CreateSchedule(const Arrival& arrival, const v1::CreateScheduleRequest& request,
                                         storage::v1::Command&& command, v1::CreateScheduleResponse* response) {
  const auto answer = [&request, response](const auto& result) {
    FillWarning(result.warning(), response);
    return AnswerSchedule(request.schedule().name(), result, response);
  };
  if (!request.replace()) return StartCommand(arrival, CommandClass::kFollowUp, command.SerializeAsString(), answer);
  const auto read = [backend = arrival.env->backend, permit = arrival.permit, command](std::string* made) mutable {
    SchedulePage found;
    const grpc::Status status = Stored<SchedulePage>::Find(backend, permit, command.change_schedule().name(), &found);
    if (!status.ok() && status.error_code() != grpc::StatusCode::NOT_FOUND) return status;
    command.mutable_change_schedule()->set_replaces(status.ok() ? found.schedules(0).schedule().enqueue().queue() : "");
    *made = command.SerializeAsString();
    return grpc::Status::OK;
  };
  return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, read, answer);
}

void ListSchedules(const SchedulePage& page, v1::ListSchedulesResponse* response) {
  for (const ScheduleState& schedule : page.schedules()) FillSchedule(schedule, response->add_schedules());
  response->set_next_page_token(page.next());
  response->set_index(page.index());
}

v1::RunOutcome RunOutcomeOf(const storage::v1::TaskDetails& task) {
  if (task.retrying()) return v1::RUN_OUTCOME_RETRYING;
  switch (task.state()) {
    case storage::v1::TASK_STATE_READY:
    case storage::v1::TASK_STATE_DELAYED:
      return v1::RUN_OUTCOME_WAITING;
    case storage::v1::TASK_STATE_LEASED:
      return v1::RUN_OUTCOME_RUNNING;
    case storage::v1::TASK_STATE_ENDED:
      return v1::RUN_OUTCOME_DONE;
    case storage::v1::TASK_STATE_DEAD:
      return v1::RUN_OUTCOME_DEAD;
    case storage::v1::TASK_STATE_CANCELLED:
      return v1::RUN_OUTCOME_CANCELLED;
    default:
      return v1::RUN_OUTCOME_UNSPECIFIED;
  }
}

// An id and a reason add at most 400 bytes to each schedule. That fits, because a page ends at half of kAnswerBytesMax.
void AddLastRuns(LocalReads& reads, v1::ListSchedulesResponse* response) {
  std::vector<TaskName> names;
  std::vector<v1::ScheduleRun*> runs;
  for (v1::ListedSchedule& listed : *response->mutable_schedules()) {
    if (!listed.has_last_time()) continue;
    v1::ScheduleRun* run = runs.emplace_back(listed.mutable_last_run());
    run->set_task_id(schedules::TaskIdOf(listed.schedule().name(), FromProto(listed.last_time())));
    names.push_back({.queue = listed.schedule().queue(), .task_id = run->task_id()});
  }
  const std::vector<storage::v1::TaskDetails> tasks = reads.FindOutlines(names);
  for (size_t i = 0; i < runs.size(); ++i) {
    const v1::RunOutcome outcome = RunOutcomeOf(tasks[i]);
    runs[i]->set_outcome(outcome);
    if (outcome == v1::RUN_OUTCOME_CANCELLED) runs[i]->set_reason(WhyCancelled(tasks[i]));
    const bool failed = outcome == v1::RUN_OUTCOME_RETRYING || outcome == v1::RUN_OUTCOME_DEAD;
    if (failed && !tasks[i].attempts().empty()) runs[i]->set_reason(ReasonOf(tasks[i].attempts(0)));
  }
}

storage::v1::ChangeScheduleCommand* BeginChange(const SchedulePage& found, storage::v1::Command* command) {
  storage::v1::ChangeScheduleCommand* change = command->mutable_change_schedule();
  change->set_name(found.schedules(0).name());
  change->set_request_id(MakeUuid());
  return change;
}

template <typename Request, typename Response>
grpc::Status AnswerChange(const Request& request, const NoPlan&, const storage::v1::CommandResult& result,
                          Response* response) {
  return AnswerSchedule(request.name(), result, response);
}

grpc::Status PauseSchedule(const SchedulePage& found, const NoPlan&, storage::v1::Command* command) {
  BeginChange(found, command)->set_pause(true);
  return grpc::Status::OK;
}

grpc::Status ResumeSchedule(const SchedulePage& found, const NoPlan&, storage::v1::Command* command) {
  const absl::StatusOr<absl::Time> next = schedules::NextTick(found.schedules(0).schedule(), absl::Now());
  if (!next.ok()) {
    return ToGrpcStatus({.code = grpc::StatusCode::FAILED_PRECONDITION,
                         .reason = "TIME_ZONE_UNKNOWN",
                         .message = "This node does not know the schedule's time zone: install tzdata there."});
  }
  storage::v1::ChangeScheduleCommand* change = BeginChange(found, command);
  change->set_resume(true);
  change->set_next_us(absl::ToUnixMicros(*next));
  return grpc::Status::OK;
}

grpc::Status DeleteSchedule(const SchedulePage& found, const NoPlan&, storage::v1::Command* command) {
  BeginChange(found, command)->set_remove(true);
  return grpc::Status::OK;
}

grpc::Status RunSchedule(const SchedulePage& found, const RunPlan& plan, storage::v1::Command* command) {
  const ScheduleState& schedule = found.schedules(0);
  *command->mutable_enqueue() = schedule.schedule().enqueue();
  command->mutable_enqueue()->mutable_tasks(0)->set_task_id(plan.task_id);
  command->mutable_enqueue()->mutable_tasks(0)->set_request(plan.request);
  command->mutable_enqueue()->set_call(static_cast<uint32_t>(RandomNumber()));
  if (schedule.schedule().skip_overlap()) command->mutable_enqueue()->set_run_of(schedule.name());
  return grpc::Status::OK;
}

grpc::Status AnswerRun(const v1::RunScheduleRequest&, const RunPlan& plan, const storage::v1::CommandResult& result,
                       v1::RunScheduleResponse* response) {
  const std::optional<Error> error = FillReceipt(result.enqueue(), plan.task_id, response->mutable_receipt());
  return error ? ToGrpcStatus(*error) : grpc::Status::OK;
}

}  // namespace

void AddScheduleMethods(EntryService* service) {
  const auto plan = [](const auto& request, const ApiSettings& settings, storage::v1::Command* command) {
    return PlanSchedule(request, settings, absl::Now(), command->mutable_change_schedule());
  };
  const auto check_name = [](const auto& request, const ApiSettings&, NoPlan*) {
    return CheckScheduleName(request.name(), "name");
  };
  service->Unary("CreateSchedule", plan, &CreateSchedule);
  service->ListStored<v1::ListSchedulesRequest, int>("ListSchedules", &PlanListSchedules, &ListSchedules, &AddLastRuns);
  service->ChangeStored("PauseSchedule", check_name, &PauseSchedule,
                        &AnswerChange<v1::PauseScheduleRequest, v1::PauseScheduleResponse>);
  service->ChangeStored("ResumeSchedule", check_name, &ResumeSchedule,
                        &AnswerChange<v1::ResumeScheduleRequest, v1::ResumeScheduleResponse>);
  service->ChangeStored("DeleteSchedule", check_name, &DeleteSchedule,
                        &AnswerChange<v1::DeleteScheduleRequest, v1::DeleteScheduleResponse>);
  service->ChangeStored("RunSchedule", &PlanRunSchedule, &RunSchedule, &AnswerRun);
}

}  // namespace fila::api
