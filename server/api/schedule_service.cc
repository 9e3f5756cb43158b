// fila.v1.ScheduleService.
#include <functional>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "common/proto_time.h"
#include "common/quoted.h"
#include "common/uuid.h"
#include "server/api/entry.h"
#include "server/api/read_call.h"
#include "server/requests/bounds.h"
#include "server/requests/replies.h"
#include "server/requests/schedule_plan.h"
#include "server/schedules/ticks.h"

namespace fila::api {
namespace {

using storage::v1::ScheduleState;

template <typename Response>
void SetNext(const storage::v1::ScheduleOutcome& outcome, Response* response) {
  if constexpr (requires { response->mutable_next_time(); }) {
    if (outcome.next_us() != 0) *response->mutable_next_time() = ToProto(absl::FromUnixMicros(outcome.next_us()));
  }
}

template <typename Response>
grpc::Status Answer(const std::string& name, const storage::v1::CommandResult& result, Response* response) {
  switch (result.schedule().status()) {
    case storage::v1::SCHEDULE_STATUS_OK:
      response->set_index(result.schedule().index());
      SetNext(result.schedule(), response);
      return grpc::Status::OK;
    case storage::v1::SCHEDULE_STATUS_NOT_FOUND:
      return ToGrpcStatus(ScheduleNotFound(name));
    case storage::v1::SCHEDULE_STATUS_DIFFERENT:
      return ToGrpcStatus(ScheduleDiffers(name));
    default:
      return ToGrpcStatus(Unreadable());
  }
}

// Finds the schedule, and checks that the caller may administer its queue.
grpc::Status Find(Backend* backend, const Permit& permit, const std::string& name, ScheduleState* schedule) {
  absl::StatusOr<storage::v1::SchedulePage> page = backend->ListSchedules(name, 1);
  if (!page.ok()) return ReadError(page.status(), "");
  if (page->schedules().empty() || page->schedules(0).name() != name) return ToGrpcStatus(ScheduleNotFound(name));
  schedule->Swap(page->mutable_schedules(0));
  const Refusal refusal = permit.Check(schedule->schedule().enqueue().queue());
  if (!refusal) return grpc::Status::OK;
  permit.LogDenied(schedule->schedule().enqueue().queue());
  return ToGrpcStatus(*refusal);
}

// Makes the command for a schedule that exists.
using Make = std::function<grpc::Status(const ScheduleState& schedule, storage::v1::Command* command)>;

grpc::ServerUnaryReactor* UseSchedule(const Arrival& arrival, const std::string& name, Make make,
                                      ReadCall::Reply reply) {
  auto read = [backend = arrival.env->backend, permit = arrival.permit, name,
               make = std::move(make)](std::string* command) {
    ScheduleState schedule;
    storage::v1::Command made;
    if (grpc::Status status = Find(backend, permit, name, &schedule); !status.ok()) return status;
    permit.Log(schedule.schedule().enqueue().queue(), " name=" + Quoted(name));
    if (grpc::Status status = make(schedule, &made); !status.ok()) return status;
    *command = made.SerializeAsString();
    return grpc::Status::OK;
  };
  return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, std::move(read), std::move(reply));
}

// The same for a command that changes the schedule. `change` says how.
template <typename Response>
grpc::ServerUnaryReactor* ChangeSchedule(
    const Arrival& arrival, const std::string& name, Response* response,
    std::function<grpc::Status(const ScheduleState&, storage::v1::ChangeScheduleCommand*)> change) {
  return UseSchedule(
      arrival, name,
      [change = std::move(change)](const ScheduleState& schedule, storage::v1::Command* command) {
        command->mutable_change_schedule()->set_name(schedule.name());
        command->mutable_change_schedule()->set_request_id(MakeUuid());
        return change(schedule, command->mutable_change_schedule());
      },
      [name, response](storage::v1::CommandResult&& result) { return Answer(name, result, response); });
}

grpc::ServerUnaryReactor* CreateSchedule(const Arrival& arrival, const v1::CreateScheduleRequest& request,
                                         storage::v1::Command&& command, v1::CreateScheduleResponse* response) {
  const auto answer = [&request, response](const auto& result) {
    return Answer(request.schedule().name(), result, response);
  };
  if (!request.replace()) return StartCommand(arrival, CommandClass::kFollowUp, command.SerializeAsString(), answer);
  const auto read = [backend = arrival.env->backend, permit = arrival.permit, command](std::string* made) mutable {
    ScheduleState schedule;
    const grpc::Status status = Find(backend, permit, command.change_schedule().name(), &schedule);
    if (!status.ok() && status.error_code() != grpc::StatusCode::NOT_FOUND) return status;
    command.mutable_change_schedule()->set_replaces(schedule.schedule().enqueue().queue());
    *made = command.SerializeAsString();
    return grpc::Status::OK;
  };
  return ReadCall::Start(arrival, v1::READ_CONSISTENCY_LINEARIZABLE, read, answer);
}

grpc::ServerUnaryReactor* ListSchedules(const Arrival& arrival, const v1::ListSchedulesRequest& request,
                                        int&& page_size, v1::ListSchedulesResponse* response) {
  const auto read = [backend = arrival.env->backend, permit = arrival.permit, &request, page_size,
                     response](std::string*) {
    const absl::StatusOr<storage::v1::SchedulePage> page = backend->ListSchedules(request.page_token(), page_size);
    if (!page.ok()) return ReadError(page.status(), "");
    for (const ScheduleState& schedule : page->schedules()) {
      if (!permit.Check(schedule.schedule().enqueue().queue())) FillSchedule(schedule, response->add_schedules());
    }
    response->set_next_page_token(page->next());
    response->set_index(page->index());
    return grpc::Status::OK;
  };
  return ReadCall::StartView(arrival, request.consistency(), response, read);
}

grpc::ServerUnaryReactor* PauseSchedule(const Arrival& arrival, const v1::PauseScheduleRequest& request, NoPlan&&,
                                        v1::PauseScheduleResponse* response) {
  return ChangeSchedule(arrival, request.name(), response, [](const ScheduleState&, auto* command) {
    command->set_pause(true);
    return grpc::Status::OK;
  });
}

grpc::ServerUnaryReactor* ResumeSchedule(const Arrival& arrival, const v1::ResumeScheduleRequest& request, NoPlan&&,
                                         v1::ResumeScheduleResponse* response) {
  return ChangeSchedule(arrival, request.name(), response, [](const ScheduleState& schedule, auto* command) {
    const absl::StatusOr<absl::Time> next = schedules::NextTick(schedule.schedule(), absl::Now());
    if (!next.ok()) {
      return ToGrpcStatus({.code = grpc::StatusCode::FAILED_PRECONDITION,
                           .reason = "TIME_ZONE_UNKNOWN",
                           .message = "This node does not know the schedule's time zone: install tzdata there."});
    }
    command->set_resume(true);
    command->set_next_us(absl::ToUnixMicros(*next));
    return grpc::Status::OK;
  });
}

grpc::ServerUnaryReactor* DeleteSchedule(const Arrival& arrival, const v1::DeleteScheduleRequest& request, NoPlan&&,
                                         v1::DeleteScheduleResponse* response) {
  return ChangeSchedule(arrival, request.name(), response, [](const ScheduleState&, auto* command) {
    command->set_remove(true);
    return grpc::Status::OK;
  });
}

grpc::ServerUnaryReactor* RunSchedule(const Arrival& arrival, const v1::RunScheduleRequest& request,
                                      std::string&& task_id, v1::RunScheduleResponse* response) {
  return UseSchedule(
      arrival, request.name(),
      [task_id](const ScheduleState& schedule, storage::v1::Command* command) {
        *command->mutable_enqueue() = schedule.schedule().enqueue();
        command->mutable_enqueue()->mutable_tasks(0)->set_task_id(task_id);
        command->mutable_enqueue()->set_call(static_cast<uint32_t>(RandomNumber()));
        if (schedule.schedule().skip_overlap()) command->mutable_enqueue()->set_run_of(schedule.name());
        return grpc::Status::OK;
      },
      [task_id, response](storage::v1::CommandResult&& result) {
        const std::optional<Error> error = FillReceipt(result.enqueue(), task_id, response->mutable_receipt());
        return error ? ToGrpcStatus(*error) : grpc::Status::OK;
      });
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
  service->Unary("ListSchedules", &PlanListSchedules, &ListSchedules);
  service->Unary("PauseSchedule", check_name, &PauseSchedule);
  service->Unary("ResumeSchedule", check_name, &ResumeSchedule);
  service->Unary("DeleteSchedule", check_name, &DeleteSchedule);
  service->Unary("RunSchedule", &PlanRunSchedule, &RunSchedule);
}

}  // namespace fila::api
