#include "server/frontend/grpc/queue/complete_call.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "server/common/logged_view.h"
#include "server/common/tasks/short_queue.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/grpc/queue/worker_calls.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

grpc::Status WhyRefused(const v1::CompleteAndEnqueueRequest& request, const storage::v1::CompleteOutcome& outcome,
                        const std::vector<std::string>& task_ids) {
  const int last = outcome.added_size() - 1;
  v1::Receipt unused;
  std::optional<Error> error = FillReceipt(outcome.added(last), task_ids[static_cast<size_t>(last)], &unused,
                                           request.follow_ups(last).task().group());
  if (!error) return ToGrpcStatus(Unreadable());
  // The worker waits with its lease until the pause ends, as for a full queue. Otherwise it would do the work again.
  if (error->reason == QueuePaused().reason) {
    error->code = grpc::StatusCode::RESOURCE_EXHAUSTED;
    error->retry_after = QueueFull().retry_after;
  }
  error->message = absl::StrCat("Follow-up task ", last, " was refused, so the task is still leased. ", error->message);
  error->metadata.emplace_back("field", absl::StrCat("follow_ups[", last, "]"));
  return ToGrpcStatus(*error);
}

grpc::Status NoRoomForFollowUps() {
  Error error = FromCallEnd(CallEnd::kDiskLow);
  // Workers give this call 5 s. If the pause doesn't fit into that, Python workers repeat the call without any.
  error.retry_after = absl::Seconds(1);
  error.message = "The follow-up tasks need more space than the task frees, so it is still leased. " + error.message;
  return ToGrpcStatus(error);
}

// A completion that a low disk has refused before. If it would be refused again, it goes to the leader as new work,
// which reaches the log only if the disks have room. Deletes itself.
class RepeatedCompletion final : public grpc::ServerUnaryReactor, public OutcomeSink {
 public:
  RepeatedCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request, std::string command,
                     std::string long_queue, RefusedCompletions* refused, ReadCall::Reply reply)
      : env_(arrival.env),
        context_(arrival.context),
        observed_(arrival.lamport),
        request_(request),
        command_(std::move(command)),
        long_queue_(std::move(long_queue)),
        refused_(refused),
        reply_(std::move(reply)) {}

  // The read is linearizable, because another node may have completed the task.
  grpc::ServerUnaryReactor* Start(absl::Duration remaining) {
    env_->backend->SubmitRead(remaining, observed_, Then(kReading));
    return this;
  }

 private:
  enum Step : uint64_t { kReading, kChanging };

  Done Then(Step step) {
    return [this, step](CallOutcome&& outcome) { env_->replier.Push(this, step, std::move(outcome)); };
  }

  After OnOutcome(uint64_t step, CallOutcome&& outcome) override {
    lamport_ = outcome.lamport;
    if (outcome.end != CallEnd::kDone) {
      End(outcome.end == CallEnd::kDiskLow ? NoRoomForFollowUps() : Fail(*env_, *context_, outcome.end));
    } else if (step == kChanging) {
      const storage::v1::CompleteOutcome& complete = outcome.result.complete();
      if (!complete.disk_low()) refused_->Remove(request_, complete.status() == storage::v1::LEASE_STATUS_OK);
      End(reply_(std::move(outcome.result)));
    } else if (!env_->reads.Post([this] { Submit(); })) {
      End(ToGrpcStatus(FromCallEnd(CallEnd::kOverloaded)));
    }
    return After::kNothing;
  }

  bool HasChance() {
    LocalReads& reads = env_->backend->reads();
    const auto page = reads.GetTask(QueueOrDefault(request_.queue()), request_.lease().task_id());
    const bool leased = page.ok() && page->tasks_size() == 1 &&
                        page->tasks(0).state() == storage::v1::TASK_STATE_LEASED &&
                        page->tasks(0).token() == request_.lease().lease_token();
    return !leased || NextQueueIsShort() || refused_->TakeTrial(command_.size(), absl::Now());
  }

  bool NextQueueIsShort() {
    if (long_queue_.empty()) return false;
    const auto page = env_->backend->reads().GetQueue(long_queue_);
    if (!page.ok() || page->queues.empty()) return true;
    const QueueStats& next = page->queues.front();
    return IsShortQueue(next.ready + next.leased + next.delayed + next.dead, next.leased, next.bytes);
  }

  void Submit() {
    bool has_chance = false;
    if (!RunView("call", [&] { has_chance = HasChance(); })) has_chance = true;
    const absl::Duration remaining = std::min(UntilDeadline(*context_), env_->settings.request_timeout) - kReplyMargin;
    if (remaining <= absl::ZeroDuration()) return End(ToGrpcStatus(FromCallEnd(CallEnd::kOverloaded)));
    env_->backend->SubmitCommand(has_chance ? CommandClass::kFollowUp : CommandClass::kNewWork, std::move(command_),
                                 remaining, lamport_, Then(kChanging));
  }

  void End(const grpc::Status& status) {
    StampMetadata(context_, env_->backend, observed_, lamport_);
    Finish(status);
  }
  void OnDone() override { delete this; }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const uint64_t observed_;  // the caller's Lamport time
  const v1::CompleteAndEnqueueRequest& request_;
  std::string command_;
  const std::string long_queue_;
  RefusedCompletions* const refused_;
  const ReadCall::Reply reply_;
  uint64_t lamport_ = 0;
};

}  // namespace

grpc::ServerUnaryReactor* StartCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                          CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response,
                                          RefusedCompletions* refused) {
  HearWorker(arrival, request.queue(), request.lease());
  auto answer = [&request, response, refused,
                 task_ids = std::move(plan.task_ids)](const storage::v1::CommandResult& result) mutable {
    const storage::v1::CompleteOutcome& outcome = result.complete();
    if (outcome.disk_low()) {
      refused->Add(request,
                   outcome.added().empty() ? "" : QueueOrDefault(request.follow_ups(outcome.added_size() - 1).queue()));
      return NoRoomForFollowUps();
    }
    const bool whole = outcome.refused() || outcome.status() != storage::v1::LEASE_STATUS_OK ||
                       outcome.added_size() == static_cast<int>(task_ids.size());
    if (!result.has_complete() || !whole) return ToGrpcStatus(Unreadable());
    if (outcome.refused()) return WhyRefused(request, outcome, task_ids);
    response->set_status(ToAckStatus(outcome.status()));
    if (IsDone(response->status())) response->set_result_problem(ProblemWithResult(request.lease()));
    for (int i = 0; i < outcome.added_size(); ++i) {
      FillReceipt(outcome.added(i), std::move(task_ids[static_cast<size_t>(i)]), response->add_receipts());
    }
    return grpc::Status::OK;
  };
  if (std::optional<std::string> long_queue = refused->Find(request)) {
    auto* call = new RepeatedCompletion(arrival, request, std::move(plan.command), *std::move(long_queue), refused,
                                        std::move(answer));
    return call->Start(arrival.remaining);
  }
  return StartCommand(arrival, CommandClass::kFollowUp, std::move(plan.command), std::move(answer));
}

}  // namespace fila::api
