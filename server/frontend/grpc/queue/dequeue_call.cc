#include "server/frontend/grpc/queue/dequeue_call.h"

#include <utility>

#include "server/common/tasks/lease_outcome.h"
#include "server/frontend/grpc/queue/worker_calls.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {

grpc::ServerUnaryReactor* DequeueCall::Start(const Arrival& arrival, const v1::DequeueRequest& request,
                                             DequeuePlan&& plan, v1::DequeueResponse* response) {
  ApiEnv* const env = arrival.env;
  auto call = std::make_shared<DequeueCall>(env, arrival.context, response);
  call->until_done_ = call;
  call->permit_ = arrival.permit;
  call->visit_ = OpenVisit(env->workers.get(), *arrival.context, plan.lease, request.worker_info());
  call->visit_.Ask();
  call->Submit(std::move(plan), arrival);
  // gRPC does not call OnDone before this function returns.
  if (env->access != nullptr) env->waiting.Add(call.get());
  return call.get();
}

void DequeueCall::Submit(DequeuePlan plan, const Arrival& arrival) {
  queue_ = plan.lease.queue();
  observed_ = arrival.lamport;
  const WaitTimes times = PlanWaitTimes(arrival, plan.wait);
  dequeue_ =
      PacedDequeue::Start(env_->backend, env_->settings.request_timeout, std::move(plan.lease), times, arrival.lamport,
                          [self = shared_from_this()](CallOutcome&& outcome, connections::Share share) {
                            self->until_outcome_ = self;
                            self->share_ = std::move(share);
                            self->env_->replier.Push(self.get(), 0, std::move(outcome));
                          });
}

void DequeueCall::OnCancel() { GiveUp(grpc::Status::CANCELLED); }

void DequeueCall::Recheck() {
  if (const Refusal refusal = permit_.Renew(env_->access, queue_)) GiveUp(ToGrpcStatus(*refusal));
}

void DequeueCall::GiveUp(const grpc::Status& status) {
  if (finished_.exchange(true)) return;  // OnDone handles the rest
  PacedDequeue::Cancel(dequeue_);
  StampMetadata(context_, env_->backend, observed_, 0);
  Finish(status);
}

OutcomeSink::After DequeueCall::OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) {
  const std::shared_ptr<DequeueCall> keep = std::move(until_outcome_);
  const bool leased = outcome.end == CallEnd::kDone && outcome.result.lease().tasks_size() > 0;
  delivery_ = outcome.result.lease().delivery();
  if (finished_.exchange(true)) {
    if (leased) Release(outcome.result.lease());
    return After::kNothing;
  }
  visit_.Answer(outcome.result.lease());
  StampMetadata(context_, env_->backend, observed_, outcome.lamport);
  if (outcome.end != CallEnd::kDone) {
    Finish(Fail(*env_, *context_, outcome.end));
  } else if (!outcome.result.has_lease()) {
    Finish(ToGrpcStatus(Unreadable()));
  } else {
    FillDequeue(queue_, std::move(*outcome.result.mutable_lease()), response_);
    if (share_ != nullptr) share_->WhenTooSlow([this] { context_->TryCancel(); });
    Finish(grpc::Status::OK);
  }
  return After::kNothing;
}

void DequeueCall::OnDone() {
  if (env_->access != nullptr) env_->waiting.Remove(this);
  const std::shared_ptr<DequeueCall> keep = std::move(until_done_);
  context_->IsCancelled() ? visit_.BreakOff() : visit_.End();
  if (response_->tasks().empty()) return;
  share_.reset();
  if (context_->IsCancelled()) ReleaseUndelivered();
}

void DequeueCall::ReleaseUndelivered() {
  storage::v1::LeaseOutcome leases;
  leases.set_delivery(delivery_);
  for (const v1::LeasedTask& task : response_->tasks()) {
    storage::v1::LeasedTaskOutcome* lease = leases.add_tasks();
    lease->set_task_id(task.task_id());
    lease->set_token(task.lease_token());
  }
  Release(leases);
}

void DequeueCall::Release(const storage::v1::LeaseOutcome& leases) {
  env_->backend->Release(ReleaseOf(queue_, leases), env_->settings.request_timeout);
}

}  // namespace fila::api
