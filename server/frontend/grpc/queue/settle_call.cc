#include "server/frontend/grpc/queue/settle_call.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/frontend/grpc/queue/completion.h"
#include "server/frontend/grpc/queue/worker_calls.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

// Deletes itself.
class SettleCall final : public grpc::ServerUnaryReactor, public OutcomeSink {
 public:
  SettleCall(const Arrival& arrival, const v1::SettleRequest& request, v1::SettleResponse* response)
      : env_(arrival.env),
        context_(arrival.context),
        observed_(arrival.lamport),
        request_(request),
        response_(response),
        completions_(static_cast<size_t>(request.parts_size())) {}

  // Outcomes can arrive before this returns, so everything that they use is ready before the first submission.
  void Start(const Arrival& arrival, SettlePlan plan, RefusedCompletions* refused) {
    for (const PartPlan& part : plan) {
      v1::SettleResult* result = response_->add_results();
      if (part.refusal) *result->mutable_error() = ToRpcStatus(*part.refusal);
      if (!part.refusal) ++unanswered_;
    }
    if (unanswered_ == 0) return End(grpc::Status::OK);
    for (size_t slot = 0; slot < plan.size(); ++slot) {
      if (!plan[slot].refusal) Submit(arrival, slot, std::move(plan[slot].planned), refused);
    }
  }

 private:
  void Submit(const Arrival& arrival, size_t slot, CompletionPlan planned, RefusedCompletions* refused) {
    const v1::SettlePart& part = request_.parts(static_cast<int>(slot));
    Done done = [this, slot](CallOutcome&& outcome) { env_->replier.Push(this, slot, std::move(outcome)); };
    if (part.has_complete()) {
      return completions_[slot]
          .emplace(arrival, part.complete(), request_.queue(), std::move(planned), refused)
          .Submit(arrival.remaining, std::move(done));
    }
    if (part.has_extend()) {
      HearWorker(arrival, request_.queue(), part.extend());
    } else {
      HearWorker(arrival, request_.queue(), part.has_ack() ? part.ack().leases(0) : part.nack().leases(0));
    }
    env_->backend->SubmitCommand(CommandClass::kFollowUp, std::move(planned.command), arrival.remaining, observed_,
                                 std::move(done));
  }

  After OnOutcome(uint64_t slot, CallOutcome&& outcome) override {
    lamport_ = std::max(lamport_, outcome.lamport);
    shared_end_ = shared_end_.value_or(outcome.end) == outcome.end ? outcome.end : CallEnd::kDone;
    v1::SettleResult* result = response_->mutable_results(static_cast<int>(slot));
    if (const Refusal refusal = Answer(slot, outcome, result)) *result->mutable_error() = ToRpcStatus(*refusal);
    // Clients and proxies choose another node by the status of the call. So it fails if this node could serve no part.
    if (--unanswered_ == 0) End(NoteCommandEnd(env_, *context_, EndOfSettling(*shared_end_)));
    return After::kNothing;
  }

  Refusal Answer(size_t slot, const CallOutcome& outcome, v1::SettleResult* result) {
    if (auto& completion = completions_[slot]) return completion->Answer(outcome, result->mutable_complete());
    if (outcome.end != CallEnd::kDone) return FromCallEnd(outcome.end);
    const v1::SettlePart& part = request_.parts(static_cast<int>(slot));
    const storage::v1::LeaseUpdateOutcome& update = outcome.result.update();
    const bool fits = part.has_ack()    ? FillLeaseUpdate(part.ack(), update, result->mutable_ack())
                      : part.has_nack() ? FillLeaseUpdate(part.nack(), update, result->mutable_nack())
                                        : FillLeaseUpdate(part.extend(), update, result->mutable_extend());
    return fits ? Refusal() : Unreadable();
  }

  void End(const grpc::Status& status) {
    StampMetadata(context_, env_->backend, observed_, lamport_);
    Finish(status);
  }

  void OnDone() override { delete this; }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const uint64_t observed_;  // the caller's Lamport time
  const v1::SettleRequest& request_;
  v1::SettleResponse* const response_;
  std::vector<std::optional<Completion>> completions_;  // by part
  size_t unanswered_ = 0;
  uint64_t lamport_ = 0;
  std::optional<CallEnd> shared_end_;  // of all outcomes so far; kDone if they differ
};

}  // namespace

grpc::ServerUnaryReactor* StartSettle(const Arrival& arrival, const v1::SettleRequest& request, SettlePlan&& plan,
                                      v1::SettleResponse* response, RefusedCompletions* refused) {
  auto* call = new SettleCall(arrival, request, response);
  call->Start(arrival, std::move(plan), refused);
  return call;
}

}  // namespace fila::api
