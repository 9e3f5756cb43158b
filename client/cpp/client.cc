#include "fila/client.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cpp/base/call_ids.h"
#include "client/cpp/base/process.h"
#include "client/cpp/cluster/ask_servers.h"
#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/cluster/settings.h"
#include "client/cpp/cluster/unary_call.h"
#include "client/cpp/produce/batch_pipeline.h"
#include "client/cpp/produce/enqueue_many.h"
#include "client/cpp/produce/enqueue_pipeline.h"
#include "client/cpp/produce/outstanding.h"
#include "client/cpp/produce/wait_task.h"
#include "client/cpp/work/dequeue_call.h"
#include "client/cpp/work/settle_pipeline.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "fila/pages.h"
#include "fila/set_members.h"
#include "grpc/health/v1/health.grpc.pb.h"

namespace fila::client {

struct ClientParts {
  explicit ClientParts(Options options) : core(std::move(options)) {}
  ~ClientParts() {
    outstanding.Close();
    dequeues.Stop();
    core.stopping = true;
    enqueues.Stop();
    batches.Stop();
    core.Stop();
  }

  const ClientAlive alive;
  Core core;
  Outstanding outstanding{core};
  EnqueuePipeline enqueues{core};
  BatchPipeline batches{core};
  SettlePipeline settlements{core};
  Dequeues dequeues{core};
};

namespace {

using Parts = absl::StatusOr<ClientParts*>;

constexpr absl::Duration kPauseForLeader = absl::Milliseconds(100);

template <typename Request, typename Response>
using Start = void (*)(Stubs&, grpc::ClientContext*, const Request*, Response*, std::function<void(grpc::Status)>);

// Makes a call with retries and waits for its result.
template <typename Request, typename Response>
absl::StatusOr<Response> MakeAs(Core& core, const CallPlan& plan, Start<Request, Response> start, Request request,
                                CallNotes* notes = nullptr) {
  Handover<absl::StatusOr<Response>> result;
  UnaryCall<Request, Response>::Run(core, plan, start, std::move(request),
                                    [&result, notes](absl::StatusOr<Response> response, CallNotes made) {
                                      if (notes != nullptr) *notes = made;
                                      result.Set(std::move(response));
                                    });
  return result.Wait();
}

// The same with the client's timeout.
template <typename Request, typename Response>
absl::StatusOr<Response> Make(const Parts& parts, Effect effect, Start<Request, Response> start, Request request,
                              CallNotes* notes = nullptr) {
  if (!parts.ok()) return parts.status();
  Core& core = (*parts)->core;
  return MakeAs(core, {.timeout = core.options.timeout, .effect = effect}, start, std::move(request), notes);
}

template <typename Result>
Callback<Result> Guarded(Callback<Result> done) {
  return
      [done = std::move(done)](absl::StatusOr<Result> result) mutable { CallBack(std::move(done), std::move(result)); };
}

// Makes a call with retries, and passes its result to `done`. `timeout` counts only if it is below the client's.
template <typename Request, typename Response>
void MakeAsync(const Parts& parts, absl::Duration timeout, Start<Request, Response> start, Request request,
               Callback<Response> done) {
  done = Guarded<Response>(std::move(done));
  if (!parts.ok()) return std::move(done)(parts.status());
  Core& core = (*parts)->core;
  UnaryCall<Request, Response>::Run(core, {.timeout = std::min(timeout, core.options.timeout)}, start,
                                    std::move(request),
                                    [done = std::move(done)](absl::StatusOr<Response> response, CallNotes) mutable {
                                      std::move(done)(std::move(response));
                                    });
}

// Makes a call that changes the voters. All its attempts name the same voters as seen, so a late copy does nothing.
template <typename Request, typename Response>
absl::StatusOr<Response> ChangeMembers(const Parts& parts, Start<Request, Response> start, Request request) {
  if (!parts.ok()) return parts.status();
  Core& core = (*parts)->core;
  const SteadyTime deadline = Later(std::chrono::steady_clock::now(), core.options.timeout);
  const auto left = [deadline] { return absl::FromChrono(deadline - std::chrono::steady_clock::now()); };
  for (absl::Duration timeout = core.options.timeout; !request.has_seen_configuration_index(); timeout = left()) {
    const auto status = MakeAs(core, {.timeout = timeout, .effect = Effect::kRead}, StartGetClusterStatus, {});
    if (!status.ok()) return status.status();
    if (status->leader_id() != 0) {
      request.set_seen_configuration_index(status->configuration_index());
    } else if (left() < 2 * kPauseForLeader) {
      return NotTaken(core.options.timeout, absl::StrCat("node ", status->node_id(), " knows no leader"));
    } else {
      absl::SleepFor(kPauseForLeader);
    }
  }
  return MakeAs(core, {.timeout = left()}, start, std::move(request));
}

// Makes the call for each page of a set's members, until `take` returns false.
template <typename Request, typename Response, typename Take>
absl::Status MakeForMembers(const Parts& parts, Effect effect, Start<Request, Response> start, const std::string& set,
                            Request request, const Take& take) {
  request.set_name(set);
  while (true) {
    const absl::StatusOr<Response> page = Make(parts, effect, start, request);
    if (!page.ok() || !take(*page) || page->next_page_token().empty()) return page.status();
    request.set_page_token(page->next_page_token());
  }
}

// Makes the batch safe to retry.
v1::EnqueueBatchRequest WithIds(v1::EnqueueBatchRequest request) {
  std::set<std::pair<std::string_view, std::string_view>> keys;  // with their queues
  for (v1::NewTask& task : *request.mutable_tasks()) {
    if (!task.replace_key().empty() && !keys.emplace(task.queue(), task.replace_key()).second) request.set_atomic(true);
    FillIds(task);
  }
  return request;
}

}  // namespace

Client::Client(Options options) : problem_(CheckProcess()) {
  if (problem_.ok()) problem_ = CompleteOptions(&options);
  log_ = options.log;
  if (problem_.ok()) {
    parts_ = std::make_shared<ClientParts>(std::move(options));
  } else {
    WriteLog(log_, absl::StrCat("this client can't make calls: ", problem_.message()));
  }
}

Client::Client(const Client& other, Sharing) : problem_(other.problem_), log_(other.log_), parts_(other.parts_) {}

Client::~Client() {
  // The parts would wait for threads that are gone, or that wait for this one.
  if (!CheckProcess().ok() || ExitsFromUserCode()) std::ignore = new std::shared_ptr(std::move(parts_));
}

absl::Status Client::status() const { return problem_.ok() ? CheckProcess() : problem_; }

Parts Client::parts() const {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  return parts_.get();
}

absl::StatusOr<Enqueued> Client::Enqueue(std::string_view queue, TaskOrPayload task) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  Handover<absl::StatusOr<Enqueued>> result;
  const absl::Status accepted = parts_->enqueues.Submit(
      queue, std::move(task.task), [&result](absl::StatusOr<Enqueued> enqueued) { result.Set(std::move(enqueued)); },
      EnqueuePipeline::WhenFull::kWait);
  if (!accepted.ok()) return accepted;
  return result.Wait();
}

absl::Status Client::EnqueueAsync(std::string_view queue, TaskOrPayload task, EnqueueCallback done) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  const bool waits = done == nullptr && !InCallback();
  return parts_->enqueues.Submit(queue, std::move(task.task), parts_->outstanding.Watch(std::move(done)),
                                 waits ? EnqueuePipeline::WhenFull::kWait : EnqueuePipeline::WhenFull::kRefuse);
}

absl::Status Client::Flush(absl::Duration timeout) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  return parts_->outstanding.Flush(timeout);
}

ManyEnqueued Client::EnqueueMany(std::string_view queue, std::vector<v1::NewTask> tasks) {
  if (const absl::Status usable = status(); !usable.ok()) {
    return {.status = usable, .results = std::vector<absl::StatusOr<Enqueued>>(tasks.size(), usable)};
  }
  return EnqueueAll(parts_->enqueues, queue, std::move(tasks));
}

absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>> Client::EnqueueBatch(v1::EnqueueBatchRequest request) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  Handover<absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>>> result;
  parts_->batches.Send(
      WithIds(std::move(request)),
      [&result](absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>> results) { result.Set(std::move(results)); });
  return result.Wait();
}

void Client::EnqueueBatchAsync(v1::EnqueueBatchRequest request, BatchCallback done) {
  if (const absl::Status usable = status(); !usable.ok()) {
    return done == nullptr ? WriteLog(log_, "could not add a batch: " + std::string(usable.message()))
                           : std::move(done)(usable);
  }
  done = parts_->outstanding.Watch(static_cast<size_t>(request.tasks_size()), std::move(done));
  parts_->batches.Send(WithIds(std::move(request)), std::move(done));
}

absl::StatusOr<v1::DequeueResponse> Client::Dequeue(v1::DequeueRequest request) {
  Handover<absl::StatusOr<v1::DequeueResponse>> result;
  DequeueAsync(std::move(request),
               [&result](absl::StatusOr<v1::DequeueResponse> response) { result.Set(std::move(response)); });
  return result.Wait();
}

CancelCall Client::DequeueAsync(v1::DequeueRequest request, Callback<v1::DequeueResponse> done) {
  return DequeueUnlessHeld(std::move(request), std::move(done), nullptr);
}

CancelCall Client::DequeueUnlessHeld(v1::DequeueRequest request, Callback<v1::DequeueResponse> done,
                                     std::function<bool()> held) {
  done = Guarded<v1::DequeueResponse>(std::move(done));
  if (const absl::Status usable = status(); !usable.ok()) {
    std::move(done)(usable);
    return [] {};
  }
  return parts_->dequeues.Run(std::move(request), std::move(done), std::move(held));
}

SettlePipeline& SettlementsOf(ClientParts& parts) { return parts.settlements; }

void Client::AckAsync(std::string_view queue, v1::LeaseRef lease, AckCallback done) {
  done = Guarded<v1::AckStatus>(std::move(done));
  if (const absl::Status usable = status(); !usable.ok()) return std::move(done)(usable);
  parts_->settlements.Ack(queue, std::move(lease), std::move(done));
}

absl::StatusOr<v1::AckResponse> Client::Ack(v1::AckRequest request) {
  return Make(parts(), Effect::kWrite, StartAck, std::move(request));
}

absl::StatusOr<v1::CompleteAndEnqueueResponse> Client::CompleteAndEnqueue(v1::CompleteAndEnqueueRequest request) {
  return Make(parts(), Effect::kWrite, StartCompleteAndEnqueue, std::move(request));
}

void Client::CompleteAndEnqueueAsync(v1::CompleteAndEnqueueRequest request,
                                     Callback<v1::CompleteAndEnqueueResponse> done, absl::Duration timeout) {
  MakeAsync(parts(), timeout, StartCompleteAndEnqueue, std::move(request), std::move(done));
}

absl::StatusOr<v1::WaitTaskResponse> Client::WaitTask(v1::WaitTaskRequest request) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  return WaitOnce(parts_->core, std::move(request), parts_->core.options.timeout);
}

absl::StatusOr<v1::WaitTaskResponse> Client::WaitUntilDone(std::string_view queue, std::string_view task_id,
                                                           absl::Duration timeout) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  return AwaitDone(parts_->core, queue, task_id, timeout);
}

absl::StatusOr<v1::NackResponse> Client::Nack(v1::NackRequest request) {
  return Make(parts(), Effect::kWrite, StartNack, std::move(request));
}

absl::StatusOr<v1::ExtendLeaseResponse> Client::ExtendLease(v1::ExtendLeaseRequest request) {
  return Make(parts(), Effect::kWrite, StartExtendLease, std::move(request));
}

void Client::NackAsync(v1::NackRequest request, Callback<v1::NackResponse> done) {
  MakeAsync(parts(), absl::InfiniteDuration(), StartNack, std::move(request), std::move(done));
}

void Client::ExtendLeaseAsync(v1::ExtendLeaseRequest request, Callback<v1::ExtendLeaseResponse> done) {
  MakeAsync(parts(), absl::InfiniteDuration(), StartExtendLease, std::move(request), std::move(done));
}

absl::StatusOr<v1::CreateQueueResponse> Client::CreateQueue(v1::CreateQueueRequest request) {
  return Make(parts(), Effect::kWrite, StartCreateQueue, std::move(request));
}

absl::StatusOr<v1::UpdateQueueResponse> Client::UpdateQueue(v1::UpdateQueueRequest request) {
  return Make(parts(), Effect::kWrite, StartUpdateQueue, std::move(request));
}

absl::StatusOr<v1::PauseQueueResponse> Client::PauseQueue(v1::PauseQueueRequest request) {
  return Make(parts(), Effect::kWrite, StartPauseQueue, std::move(request));
}

absl::StatusOr<v1::ResumeQueueResponse> Client::ResumeQueue(v1::ResumeQueueRequest request) {
  return Make(parts(), Effect::kWrite, StartResumeQueue, std::move(request));
}

absl::StatusOr<v1::PurgeQueueResponse> Client::PurgeQueue(v1::PurgeQueueRequest request) {
  if (request.request_id().empty()) request.set_request_id(MakeUuid());
  return Make(parts(), Effect::kWrite, StartPurgeQueue, std::move(request));
}

absl::StatusOr<v1::DeleteQueueResponse> Client::DeleteQueue(v1::DeleteQueueRequest request) {
  CallNotes notes;
  auto deleted = Make(parts(), Effect::kWrite, StartDeleteQueue, std::move(request), &notes);
  if (absl::IsNotFound(deleted.status()) && notes.earlier_maybe_done) return v1::DeleteQueueResponse();
  return deleted;
}

absl::StatusOr<v1::GetQueueStatsResponse> Client::GetQueueStats(v1::GetQueueStatsRequest request) {
  return Make(parts(), Effect::kRead, StartGetQueueStats, std::move(request));
}

absl::StatusOr<v1::ListQueuesResponse> Client::ListQueues(v1::ListQueuesRequest request) {
  return Make(parts(), Effect::kRead, StartListQueues, std::move(request));
}

absl::StatusOr<v1::GetTaskResponse> Client::GetTask(v1::GetTaskRequest request) {
  return Make(parts(), Effect::kRead, StartGetTask, std::move(request));
}

absl::StatusOr<v1::ListTasksResponse> Client::ListTasks(v1::ListTasksRequest request) {
  return Make(parts(), Effect::kRead, StartListTasks, std::move(request));
}

absl::StatusOr<v1::GetTaskStatusResponse> Client::GetTaskStatus(v1::GetTaskStatusRequest request) {
  return Make(parts(), Effect::kRead, StartGetTaskStatus, std::move(request));
}

absl::StatusOr<v1::ListCausesResponse> Client::ListCauses(v1::ListCausesRequest request) {
  return Make(parts(), Effect::kRead, StartListCauses, std::move(request));
}

absl::StatusOr<v1::ListFailuresResponse> Client::ListFailures(v1::ListFailuresRequest request) {
  return Make(parts(), Effect::kRead, StartListFailures, std::move(request));
}

absl::StatusOr<v1::FindTaskResponse> Client::FindTask(v1::FindTaskRequest request) {
  return Make(parts(), Effect::kRead, StartFindTask, std::move(request));
}

absl::StatusOr<v1::GetHealthResponse> Client::GetHealth(v1::GetHealthRequest request) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  return AskForHealth(parts_->core, request);
}

absl::StatusOr<v1::ListGroupsResponse> Client::ListGroups(v1::ListGroupsRequest request) {
  return Make(parts(), Effect::kRead, StartListGroups, std::move(request));
}

absl::StatusOr<v1::UpdateGroupResponse> Client::UpdateGroup(v1::UpdateGroupRequest request) {
  return Make(parts(), Effect::kWrite, StartUpdateGroup, std::move(request));
}

absl::StatusOr<v1::CancelTasksResponse> Client::CancelTasks(v1::CancelTasksRequest request) {
  return Make(parts(), Effect::kWrite, StartCancelTasks, std::move(request));
}

absl::StatusOr<v1::ReleaseTasksResponse> Client::ReleaseTasks(v1::ReleaseTasksRequest request) {
  return Make(parts(), Effect::kWrite, StartReleaseTasks, std::move(request));
}

absl::StatusOr<v1::RunTasksResponse> Client::RunTasks(v1::RunTasksRequest request) {
  return Make(parts(), Effect::kWrite, StartRunTasks, std::move(request));
}

absl::StatusOr<v1::RedriveTasksResponse> Client::RedriveTasks(v1::RedriveTasksRequest request) {
  if (request.request_id().empty()) request.set_request_id(MakeUuid());
  return Make(parts(), Effect::kWrite, StartRedriveTasks, std::move(request));
}

absl::StatusOr<v1::RerunTaskResponse> Client::RerunTask(v1::RerunTaskRequest request) {
  if (request.new_task_id().empty()) request.set_new_task_id(MakeUuid());
  if (request.request_id().empty()) request.set_request_id(MakeUuid());
  return Make(parts(), Effect::kWrite, StartRerunTask, std::move(request));
}

absl::StatusOr<v1::EraseTasksResponse> Client::EraseTasks(v1::EraseTasksRequest request) {
  return Make(parts(), Effect::kWrite, StartEraseTasks, std::move(request));
}

absl::StatusOr<v1::CreateScheduleResponse> Client::CreateSchedule(v1::CreateScheduleRequest request) {
  return Make(parts(), Effect::kWrite, StartCreateSchedule, std::move(request));
}

absl::StatusOr<v1::ListSchedulesResponse> Client::ListSchedules(v1::ListSchedulesRequest request) {
  return Make(parts(), Effect::kRead, StartListSchedules, std::move(request));
}

absl::StatusOr<v1::PauseScheduleResponse> Client::PauseSchedule(v1::PauseScheduleRequest request) {
  return Make(parts(), Effect::kWrite, StartPauseSchedule, std::move(request));
}

absl::StatusOr<v1::ResumeScheduleResponse> Client::ResumeSchedule(v1::ResumeScheduleRequest request) {
  return Make(parts(), Effect::kWrite, StartResumeSchedule, std::move(request));
}

absl::StatusOr<v1::RunScheduleResponse> Client::RunSchedule(v1::RunScheduleRequest request) {
  FillIds(request);
  return Make(parts(), Effect::kWrite, StartRunSchedule, std::move(request));
}

absl::StatusOr<v1::DeleteScheduleResponse> Client::DeleteSchedule(v1::DeleteScheduleRequest request) {
  CallNotes notes;
  auto deleted = Make(parts(), Effect::kWrite, StartDeleteSchedule, std::move(request), &notes);
  if (absl::IsNotFound(deleted.status()) && notes.earlier_maybe_done) return v1::DeleteScheduleResponse();
  return deleted;
}

absl::StatusOr<v1::OpenSetResponse> Client::OpenSet(v1::OpenSetRequest request) {
  return Make(parts(), Effect::kWrite, StartOpenSet, std::move(request));
}

absl::StatusOr<v1::CloseSetResponse> Client::CloseSet(v1::CloseSetRequest request) {
  return Make(parts(), Effect::kWrite, StartCloseSet, std::move(request));
}

absl::StatusOr<v1::GetSetResponse> Client::GetSet(v1::GetSetRequest request) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  return WaitOnce(parts_->core, std::move(request), parts_->core.options.timeout);
}

absl::StatusOr<v1::ListSetsResponse> Client::ListSets(v1::ListSetsRequest request) {
  return Make(parts(), Effect::kRead, StartListSets, std::move(request));
}

absl::Status SetMembers::List(v1::ListSetMembersRequest request,
                              const std::function<bool(const v1::SetMember&)>& visit) const {
  if (request.page_size() == 0) request.set_page_size(kPageSize);
  return MakeForMembers(client_.parts(), Effect::kRead, StartListSetMembers, set_, std::move(request),
                        [&visit](const auto& page) { return std::ranges::all_of(page.members(), std::cref(visit)); });
}

absl::StatusOr<v1::CancelSetMembersResponse> SetMembers::Cancel() const {
  v1::CancelSetMembersResponse sum;
  const auto add = [&sum](const auto& page) {
    sum.set_cancelled(sum.cancelled() + page.cancelled());
    sum.set_spared(sum.spared() + page.spared());
    return true;
  };
  absl::Status status = MakeForMembers(client_.parts(), Effect::kWrite, StartCancelSetMembers, set_, {}, add);
  if (!status.ok()) return status;
  return sum;
}

absl::StatusOr<v1::RedriveSetMembersResponse> SetMembers::Redrive() const {
  v1::RedriveSetMembersResponse sum;
  const auto add = [&sum](const auto& page) {
    sum.set_redriven(sum.redriven() + page.redriven());
    return true;
  };
  absl::Status status = MakeForMembers(client_.parts(), Effect::kWrite, StartRedriveSetMembers, set_, {}, add);
  if (!status.ok()) return status;
  return sum;
}

absl::StatusOr<v1::ListWorkersResponse> Client::ListWorkers(v1::ListWorkersRequest request) {
  return Make(parts(), Effect::kRead, StartListWorkers, std::move(request));
}

absl::StatusOr<v1::DeleteSetResponse> Client::DeleteSet(v1::DeleteSetRequest request) {
  CallNotes notes;
  auto deleted = Make(parts(), Effect::kWrite, StartDeleteSet, std::move(request), &notes);
  if (absl::IsNotFound(deleted.status()) && notes.earlier_maybe_done) return v1::DeleteSetResponse();
  return deleted;
}

absl::StatusOr<v1::VerifyReplicasResponse> Client::VerifyReplicas(v1::VerifyReplicasRequest request) {
  return Make(parts(), Effect::kWrite, StartVerifyReplicas, std::move(request));
}

absl::StatusOr<v1::CatchUpClockResponse> Client::CatchUpClock(v1::CatchUpClockRequest request) {
  return Make(parts(), Effect::kWrite, StartCatchUpClock, std::move(request));
}

absl::StatusOr<v1::TransferLeadershipResponse> Client::TransferLeadership(v1::TransferLeadershipRequest request) {
  return Make(parts(), Effect::kWrite, StartTransferLeadership, std::move(request));
}

absl::StatusOr<v1::ReplaceMemberResponse> Client::ReplaceMember(v1::ReplaceMemberRequest request) {
  return ChangeMembers(parts(), StartReplaceMember, std::move(request));
}

absl::StatusOr<v1::IntroduceNodeResponse> Client::IntroduceNode(v1::IntroduceNodeRequest request) {
  return Make(parts(), Effect::kWrite, StartIntroduceNode, std::move(request));
}

absl::StatusOr<v1::AddMemberResponse> Client::AddMember(v1::AddMemberRequest request) {
  return ChangeMembers(parts(), StartAddMember, std::move(request));
}

absl::StatusOr<v1::RemoveMemberResponse> Client::RemoveMember(v1::RemoveMemberRequest request) {
  return ChangeMembers(parts(), StartRemoveMember, std::move(request));
}

absl::StatusOr<v1::GetClusterStatusResponse> Client::GetClusterStatus() {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  absl::StatusOr<ServerStatus> answer = AskMostCredible(parts_->core);
  if (!answer.ok()) return answer.status();
  return std::move(answer->status);
}

absl::StatusOr<v1::ListQueuesResponse> Client::ListLocalQueues(v1::ListQueuesRequest request) {
  if (absl::Status usable = status(); !usable.ok()) return usable;
  request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
  return AskForQueues(parts_->core, request);
}

Health CheckHealth(const std::string& server, const std::shared_ptr<const Security>& security) {
  return CheckHealth(server, security, absl::Seconds(2));
}

Health CheckHealth(const std::string& server, const std::shared_ptr<const Security>& security, absl::Duration timeout) {
  if (!CheckProcess().ok()) return Health::kUnreachable;
  const bool tls = security != nullptr && security->tls();  // the token plays no part, because this call sends none
  const auto stub = grpc::health::v1::Health::NewStub(Connect(server, tls ? security : nullptr));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout));
  grpc::health::v1::HealthCheckRequest request;
  request.set_service("fila.v1.QueueService");
  grpc::health::v1::HealthCheckResponse response;
  const grpc::Status status = stub->Check(&context, request, &response);
  if (status.error_code() == grpc::StatusCode::NOT_FOUND) return Health::kNotServing;
  if (!status.ok()) return Health::kUnreachable;
  return response.status() == grpc::health::v1::HealthCheckResponse::SERVING ? Health::kServing : Health::kNotServing;
}

}  // namespace fila::client
