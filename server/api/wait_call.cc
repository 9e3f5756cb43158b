#include "server/api/wait_call.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "server/api/read_call.h"
#include "server/requests/bounds.h"
#include "server/requests/replies.h"

namespace fila::api {
namespace {

constexpr absl::Duration kPauseMin = absl::Milliseconds(10);
constexpr absl::Duration kPauseMax = absl::Milliseconds(250);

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
  call->until_ = call->began_ + PlanWaitTimes(arrival, wait).wait;
  env->streams.Add(call);
  env->backend->SubmitRead(arrival.remaining, arrival.lamport,
                           [env, call](CallOutcome&& outcome) { env->replier.Push(call, 0, std::move(outcome)); });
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

OutcomeSink::After WaitCall::OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) {
  lamport_ = outcome.lamport;
  if (outcome.end == CallEnd::kDone) {
    Look();
  } else {
    End(ToGrpcStatus(FromCallEnd(outcome.end)));
  }
  return After::kNothing;
}

void WaitCall::Look() {
  if (!env_->reads.Post([this] { LookNow(); })) LookLater();  // too many others are looking
}

void WaitCall::LookNow() {
  if (context_->IsCancelled()) return End(grpc::Status::CANCELLED);
  if (const Refusal refusal = permit_.Renew(env_->access, queue_)) return End(ToGrpcStatus(*refusal));
  const grpc::Status status = ReadOrFail([this] { return Read(); });
  const bool ended = !status.ok() || response_->end() != v1::TASK_END_UNSPECIFIED;
  if (ended || absl::Now() >= until_ || draining_) return End(status);
  LookLater();
}

void WaitCall::LookLater() {
  const absl::Time now = absl::Now();
  const absl::Duration pause = std::clamp((now - began_) / 8, kPauseMin, kPauseMax);
  alarm_ = std::make_unique<grpc::Alarm>();
  alarm_->Set(absl::ToChronoTime(std::max(now + kPauseMin, std::min(now + pause, until_))), [this](bool) { Look(); });
}

grpc::Status WaitCall::Read() {
  // This finds a task that has not ended, and reads no payload.
  storage::v1::TaskQuery query;
  query.set_queue(queue_);
  query.add_task_ids(task_id_);
  const absl::StatusOr<storage::v1::TaskPage> open = env_->backend->ListTasks(query);
  if (!open.ok()) return ReadError(open.status(), queue_);
  if (!open->tasks().empty()) {
    const storage::v1::TaskDetails& task = open->tasks(0);
    if (task.state() != storage::v1::TASK_STATE_DEAD) return grpc::Status::OK;
    response_->set_end(v1::TASK_END_DEAD);
    response_->set_reason(WhyDead(task));
    // The page has only the last attempt. If the ttl ended, an earlier one may say more.
    const bool too_late = !task.attempts().empty() && task.attempts(0).end() == storage::v1::ATTEMPT_END_TOO_LATE;
    if (!too_late || task.attempt() == 0) return grpc::Status::OK;
    const absl::StatusOr<storage::v1::TaskPage> whole = env_->backend->GetTask(queue_, task_id_);
    if (whole.ok() && !whole->tasks().empty() && whole->tasks(0).state() == storage::v1::TASK_STATE_DEAD) {
      response_->set_reason(WhyDead(whole->tasks(0)));
    }
    return grpc::Status::OK;
  }
  absl::StatusOr<storage::v1::TaskPage> ended = env_->backend->GetTask(queue_, task_id_);
  if (!ended.ok()) return ReadError(ended.status(), queue_);
  if (ended->tasks().empty()) return ToGrpcStatus(TaskNotRemembered(queue_, task_id_));
  storage::v1::TaskDetails* task = ended->mutable_tasks(0);
  const bool cancelled = task->state() == storage::v1::TASK_STATE_CANCELLED;
  if (!cancelled && task->state() != storage::v1::TASK_STATE_ENDED) return grpc::Status::OK;  // added just now
  response_->set_end(cancelled ? v1::TASK_END_CANCELLED : v1::TASK_END_DONE);
  response_->set_reason(WhyCancelled(*task));
  response_->set_replaced_by(task->replaced_by());
  response_->set_result(std::move(*task->mutable_result()));
  response_->set_result_problem(task->result_problem());
  return grpc::Status::OK;
}

void WaitCall::End(const grpc::Status& status) {
  StampMetadata(context_, env_->backend, observed_, lamport_);
  Finish(status);
}

void WaitCall::OnDone() {
  env_->streams.Remove(this);
  delete this;
}

}  // namespace fila::api
