#include "server/frontend/grpc/queue/completion.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "server/common/logged_view.h"
#include "server/common/tasks/short_queue.h"
#include "server/frontend/grpc/queue/worker_calls.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

Error NoRoomForFollowUps() {
  Error error = FromCallEnd(CallEnd::kDiskLow);
  // Workers give this call 5 s. If the pause doesn't fit into that, Python workers repeat the call without any.
  error.retry_after = absl::Seconds(1);
  error.message = "The follow-up tasks need more space than the task frees, so it is still leased. " + error.message;
  return error;
}

CallOutcome OverloadedOutcome() {
  CallOutcome outcome;
  outcome.end = CallEnd::kOverloaded;
  return outcome;
}

// Deletes itself.
class CompleteCall final : public grpc::ServerUnaryReactor, public OutcomeSink {
 public:
  CompleteCall(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request, CompletionPlan&& plan,
               v1::CompleteAndEnqueueResponse* response, RefusedCompletions* refused)
      : env_(arrival.env),
        context_(arrival.context),
        observed_(arrival.lamport),
        response_(response),
        completion_(arrival, request, request.queue(), std::move(plan), refused) {}

  void Start(absl::Duration remaining) {
    completion_.Submit(remaining, [this](CallOutcome&& outcome) { env_->replier.Push(this, 0, std::move(outcome)); });
  }

 private:
  After OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) override {
    StampMetadata(context_, env_->backend, observed_, outcome.lamport);
    const grpc::Status ended = NoteCommandEnd(env_, *context_, EndOfSettling(outcome.end));
    const Refusal refusal = ended.ok() ? completion_.Answer(outcome, response_) : Refusal();
    Finish(refusal ? ToGrpcStatus(*refusal) : ended);
    return After::kNothing;
  }

  void OnDone() override { delete this; }
  // OnDone is trivial, so gRPC can call it on the current thread.
  bool InternalInlineable() override { return true; }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const uint64_t observed_;  // the caller's Lamport time
  v1::CompleteAndEnqueueResponse* const response_;
  Completion completion_;
};

}  // namespace

Completion::Completion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request, const std::string& queue,
                       CompletionPlan plan, RefusedCompletions* refused)
    : env_(arrival.env),
      context_(arrival.context),
      observed_(arrival.lamport),
      request_(request),
      key_{.queue = QueueOrDefault(queue), .token = request.lease().lease_token(), .bytes = plan.request_bytes},
      plan_(std::move(plan)),
      refused_(refused),
      long_queue_(refused->Find(key_)) {
  HearWorker(arrival, queue, request.lease());
}

void Completion::Submit(absl::Duration remaining, Done done) {
  if (!long_queue_) {
    env_->backend->SubmitCommand(CommandClass::kFollowUp, std::move(plan_.command), remaining, observed_,
                                 std::move(done));
    return;
  }
  // The read is linearizable, because another node may have completed the task.
  env_->backend->SubmitRead(remaining, observed_, [this, done = std::move(done)](CallOutcome&& read) {
    if (read.end != CallEnd::kDone) return done(std::move(read));
    if (!env_->reads.Post([this, lamport = read.lamport, done] { SubmitRepeat(lamport, done); })) {
      done(OverloadedOutcome());
    }
  });
}

void Completion::SubmitRepeat(uint64_t lamport, const Done& done) {
  bool has_chance = false;
  if (!RunView("call", [&] { has_chance = HasChance(); })) has_chance = true;
  const absl::Duration remaining = std::min(UntilDeadline(*context_), env_->settings.request_timeout) - kReplyMargin;
  if (remaining <= absl::ZeroDuration()) return done(OverloadedOutcome());
  env_->backend->SubmitCommand(has_chance ? CommandClass::kFollowUp : CommandClass::kNewWork, std::move(plan_.command),
                               remaining, lamport, done);
}

bool Completion::HasChance() {
  const auto page = env_->backend->reads().GetTask(key_.queue, request_.lease().task_id());
  const bool leased = page.ok() && page->tasks_size() == 1 &&
                      page->tasks(0).state() == storage::v1::TASK_STATE_LEASED && page->tasks(0).token() == key_.token;
  return !leased || NextQueueIsShort() || refused_->TakeTrial(plan_.command.size(), absl::Now());
}

bool Completion::NextQueueIsShort() {
  if (long_queue_.value_or("").empty()) return false;
  const auto page = env_->backend->reads().GetQueue(*long_queue_);
  if (!page.ok() || page->queues.empty()) return true;
  const QueueStats& next = page->queues.front();
  return IsShortQueue(next.ready + next.leased + next.delayed + next.dead, next.leased, next.bytes);
}

Refusal Completion::Answer(const CallOutcome& outcome, v1::CompleteAndEnqueueResponse* response) {
  if (outcome.end == CallEnd::kDiskLow) return NoRoomForFollowUps();
  if (outcome.end != CallEnd::kDone) return FromCallEnd(outcome.end);
  const storage::v1::CompleteOutcome& complete = outcome.result.complete();
  if (complete.disk_low()) {
    const int last = complete.added_size() - 1;
    refused_->Add(key_, last < 0 ? "" : QueueOrDefault(request_.follow_ups(last).queue()));
    return NoRoomForFollowUps();
  }
  const bool taken = complete.status() == storage::v1::LEASE_STATUS_OK;
  if (long_queue_) refused_->Remove(key_, taken);
  const bool whole = complete.refused() || !taken || complete.added_size() == static_cast<int>(plan_.task_ids.size());
  if (!outcome.result.has_complete() || !whole) return Unreadable();
  if (complete.refused()) return WhyRefused(complete);
  response->set_status(ToAckStatus(complete.status()));
  if (IsDone(response->status())) response->set_result_problem(ProblemWithResult(request_.lease()));
  for (int i = 0; i < complete.added_size(); ++i) {
    FillReceipt(complete.added(i), std::move(plan_.task_ids[static_cast<size_t>(i)]), response->add_receipts());
  }
  return std::nullopt;
}

Error Completion::WhyRefused(const storage::v1::CompleteOutcome& outcome) const {
  const int last = outcome.added_size() - 1;
  v1::Receipt unused;
  std::optional<Error> error = FillReceipt(outcome.added(last), plan_.task_ids[static_cast<size_t>(last)], &unused,
                                           request_.follow_ups(last).task().group());
  if (!error) return Unreadable();
  // The worker waits with its lease until the pause ends, as for a full queue. Otherwise it would do the work again.
  if (error->reason == QueuePaused().reason) {
    error->code = grpc::StatusCode::RESOURCE_EXHAUSTED;
    error->retry_after = QueueFull().retry_after;
  }
  error->message = absl::StrCat("Follow-up task ", last, " was refused, so the task is still leased. ", error->message);
  error->metadata.emplace_back("field", absl::StrCat("follow_ups[", last, "]"));
  return *std::move(error);
}

grpc::ServerUnaryReactor* StartCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                          CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response,
                                          RefusedCompletions* refused) {
  auto* call = new CompleteCall(arrival, request, std::move(plan), response, refused);
  call->Start(arrival.remaining);
  return call;
}

}  // namespace fila::api
