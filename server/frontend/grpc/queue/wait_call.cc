#include "server/frontend/grpc/queue/wait_call.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "common/proto/proto_time.h"
#include "server/frontend/grpc/core/find_task.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

constexpr absl::Duration kPauseMin = absl::Milliseconds(10);
constexpr absl::Duration kPauseMax = absl::Milliseconds(250);
// With many calls, the pauses grow beyond that, so that all together take no more looks.
constexpr int kLooksPerSecond = 4'000;
// With less time left, the leader's answer might come too late for the caller.
constexpr absl::Duration kTimeToAsk = absl::Milliseconds(500);

std::string WhyDead(const storage::v1::TaskDetails& task) {
  const auto why = [&](int from_end) {
    const std::string reason = ReasonOf(task.attempts(task.attempts_size() - from_end));
    return reason.empty() ? "its worker gave no reason" : reason;
  };
  if (task.attempts().empty()) return "";
  const bool too_late = task.attempts().rbegin()->end() == storage::v1::ATTEMPT_END_TOO_LATE;
  return too_late && task.attempts_size() > 1 ? why(1) + "; before that: " + why(2) : why(1);
}

}  // namespace

grpc::ServerUnaryReactor* WaitCall::Start(const Arrival& arrival, const v1::WaitTaskRequest& request,
                                          absl::Duration&& wait, v1::WaitTaskResponse* response) {
  ApiEnv* const env = arrival.env;
  auto* call = new WaitCall(env, arrival.context, request, response);
  call->permit_ = arrival.permit;
  call->observed_ = arrival.lamport;
  const WaitTimes times = PlanWaitTimes(arrival, wait);
  call->until_ = call->began_ + times.wait;
  call->deadline_ = call->began_ + times.remaining;
  call->too_many_ = ++env->task_waits > env->settings.task_waits_max;
  if (call->too_many_) --env->task_waits;
  env->streams.Add(call);
  call->AskLeader(arrival.remaining);
  return call;
}

WaitCall::WaitCall(ApiEnv* env, grpc::CallbackServerContext* context, const v1::WaitTaskRequest& request,
                   v1::WaitTaskResponse* response)
    : env_(env),
      context_(context),
      response_(response),
      queue_(QueueOrDefault(request.queue())),
      task_id_(request.task_id()),
      began_(absl::Now()) {}

void WaitCall::AskLeader(absl::Duration limit) {
  asked_at_end_ = absl::Now() >= until_;
  env_->backend->SubmitRead(limit, observed_,
                            [this](CallOutcome&& outcome) { env_->replier.Push(this, 0, std::move(outcome)); });
}

OutcomeSink::After WaitCall::OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) {
  lamport_ = outcome.lamport;
  if (outcome.end == CallEnd::kDone) {
    Look();
  } else if (outcome.end == CallEnd::kStopping && looked_) {
    EndUnasked(outcome.end);
  } else {
    End(Fail(*env_, *context_, outcome.end));
  }
  return After::kNothing;
}

void WaitCall::Look() {
  env_->looks.Post([this] { LookNow(); });
}

void WaitCall::LookNow() {
  looked_ = true;
  if (context_->IsCancelled()) return End(grpc::Status::CANCELLED);
  if (const Refusal refusal = permit_.Renew(env_->access, queue_)) return End(ToGrpcStatus(*refusal));
  if (const std::optional<NoData> why = env_->backend->WhyNoData()) return End(ToGrpcStatus(FromNoData(*why)));
  const grpc::Status status = ReadOrFail([this] { return Read(); });
  if (!status.ok() || response_->end() != v1::TASK_END_UNSPECIFIED || asked_at_end_) return End(status);
  if (too_many_)
    return End(ToGrpcStatus(TooManyWaiting(env_->settings.task_waits_max, "calls that wait for a task's end")));
  if (stopping_) return EndUnasked(CallEnd::kStopping);
  if (const std::optional<CallEnd> why = env_->backend->sends_away()) return End(Fail(*env_, *context_, *why));
  const absl::Time now = absl::Now();
  if (now < until_) return LookLater();
  deadline_ - now < kTimeToAsk ? EndUnasked(WhyNoLeader(*env_->backend)) : AskLeader(deadline_ - now);
}

void WaitCall::LookLater() {
  const absl::Time now = absl::Now();
  const absl::Duration longest = std::max(kPauseMax, absl::Seconds(env_->task_waits.load()) / kLooksPerSecond);
  const std::lock_guard lock(mutex_);
  const absl::Duration pause = stopping_ ? kPauseMin : std::clamp((now - began_) / 8, kPauseMin, longest);
  alarm_ = std::make_unique<grpc::Alarm>();
  alarm_->Set(absl::ToChronoTime(std::max(now + kPauseMin, std::min(now + pause, until_))), [this](bool) { Look(); });
}

void WaitCall::Drain(CallEnd why) {
  const std::lock_guard lock(mutex_);
  if (why == CallEnd::kStopping) stopping_ = true;
  if (alarm_ != nullptr) alarm_->Cancel();  // it rings now
}

grpc::Status WaitCall::Read() {
  // This finds a task that has not ended, and reads no payload.
  storage::v1::TaskQuery query;
  query.set_queue(queue_);
  query.add_task_ids(task_id_);
  const absl::StatusOr<storage::v1::TaskPage> open = env_->backend->reads().ListTasks(query);
  if (!open.ok()) return ReadError(open.status(), queue_);
  const auto tell_age = [&](int64_t since_us) {
    if (since_us == 0) return;
    *response_->mutable_age() = ToProto(absl::Microseconds(std::max<int64_t>(open->cluster_time_us() - since_us, 0)));
  };
  if (!open->tasks().empty()) {
    const storage::v1::TaskDetails& task = open->tasks(0);
    if (task.state() != storage::v1::TASK_STATE_DEAD) return grpc::Status::OK;
    response_->set_end(v1::TASK_END_DEAD);
    response_->set_reason(WhyDead(task));
    if (!task.attempts().empty()) tell_age(task.attempts().rbegin()->ended_us());
    // The page has only the last attempt. If the ttl ended, an earlier one may say more.
    const bool too_late = !task.attempts().empty() && task.attempts(0).end() == storage::v1::ATTEMPT_END_TOO_LATE;
    if (!too_late || task.attempt() == 0) return grpc::Status::OK;
    const absl::StatusOr<storage::v1::TaskPage> whole = env_->backend->reads().GetTask(queue_, task_id_);
    if (whole.ok() && !whole->tasks().empty() && whole->tasks(0).state() == storage::v1::TASK_STATE_DEAD) {
      response_->set_reason(WhyDead(whole->tasks(0)));
    }
    return grpc::Status::OK;
  }
  absl::StatusOr<storage::v1::TaskPage> ended = env_->backend->reads().GetTask(queue_, task_id_);
  const auto is_unknown = [&ended] { return ended.ok() && ended->tasks().empty(); };
  const bool sees_history = is_unknown() && !Authorize(permit_.caller, security::Permission::kStatus, queue_);
  if (sees_history) ended = FindEvenKept(env_->backend, {.queue = queue_, .task_id = task_id_});
  if (is_unknown()) ended = env_->backend->reads().GetEndedMember(queue_, task_id_);
  if (!ended.ok()) return ReadError(ended.status(), queue_);
  if (is_unknown()) {
    return ToGrpcStatus(sees_history ? NotEvenKept(env_->backend, queue_, task_id_)
                                     : TaskNotRemembered(queue_, task_id_));
  }
  storage::v1::TaskDetails* task = ended->mutable_tasks(0);
  const bool cancelled = task->state() == storage::v1::TASK_STATE_CANCELLED;
  if (!cancelled && task->state() != storage::v1::TASK_STATE_ENDED) return grpc::Status::OK;  // added just now
  response_->set_end(cancelled ? v1::TASK_END_CANCELLED : v1::TASK_END_DONE);
  response_->set_reason(WhyCancelled(*task));
  if (cancelled) tell_age(task->enqueued_us());
  response_->set_replaced_by(task->replaced_by());
  response_->set_result(std::move(*task->mutable_result()));
  response_->set_result_problem(task->result_problem());
  return grpc::Status::OK;
}

void WaitCall::EndUnasked(CallEnd otherwise) {
  End(env_->backend->leader().id != kNoNode ? grpc::Status::OK : Fail(*env_, *context_, otherwise));
}

void WaitCall::End(const grpc::Status& status) {
  StampMetadata(context_, env_->backend, observed_, lamport_);
  Finish(status);
}

void WaitCall::OnDone() {
  env_->streams.Remove(this);
  if (!too_many_) --env_->task_waits;
  delete this;
}

}  // namespace fila::api
