#include "server/frontend/grpc/core/read_call.h"

#include <algorithm>

#include "server/common/logged_view.h"
#include "server/common/tasks/queue_of_enqueue.h"

namespace fila::api {
namespace {

// `what` is the part that the node could not read.
Error ReadFailed(const absl::Status& status, const std::string& what) {
  const std::string problem = "This node could not read " + what;
  // A view that breaks off (GuardView) may have met a bug, and then it fails on every node.
  if (absl::IsUnknown(status)) {
    return {.code = grpc::StatusCode::INTERNAL,
            .reason = "READ_FAILED",
            .message = problem + ". Its log says why. Ask another node."};
  }
  const char* const why = absl::IsDataLoss(status) ? ". Its store is damaged, and its log names the file."
                                                   : ". Its store is not usable, and its log says why.";
  return {.code = grpc::StatusCode::UNAVAILABLE,
          .reason = "READ_FAILED",
          .message = problem + why + " Ask another node.",
          .retry_after = absl::Milliseconds(200)};
}

}  // namespace

grpc::ServerUnaryReactor* ReadCall::Start(const Arrival& arrival, v1::ReadConsistency consistency, Read read,
                                          Reply reply) {
  return (new ReadCall(arrival, std::move(read), std::move(reply)))->Begin(arrival, consistency);
}

grpc::ServerUnaryReactor* ReadCall::StartDiagnosis(const Arrival& arrival, Read read) {
  auto* call = new ReadCall(arrival, std::move(read), nullptr);
  call->needs_data_ = false;
  return call->Begin(arrival, v1::READ_CONSISTENCY_LOCAL);
}

grpc::ServerUnaryReactor* ReadCall::StartInParts(const Arrival& arrival, Read read, Reply reply, Next next) {
  auto* call = new ReadCall(arrival, std::move(read), std::move(reply));
  call->next_ = std::move(next);
  return call->Begin(arrival, v1::READ_CONSISTENCY_LINEARIZABLE);
}

grpc::ServerUnaryReactor* ReadCall::StartInPages(const Arrival& arrival, v1::ReadConsistency consistency, Read read,
                                                 std::function<bool()> more) {
  auto* call = new ReadCall(arrival, std::move(read), nullptr);
  call->more_ = std::move(more);
  return call->Begin(arrival, consistency);
}

ReadCall* ReadCall::Begin(const Arrival& arrival, v1::ReadConsistency consistency) {
  if (consistency == v1::READ_CONSISTENCY_LOCAL) {
    PostRead(0);
  } else {
    arrival.env->backend->SubmitRead(arrival.remaining, arrival.lamport, [this](CallOutcome&& outcome) {
      env_->replier.Push(this, kReading, std::move(outcome));
    });
  }
  return this;
}

OutcomeSink::After ReadCall::OnOutcome(uint64_t slot, CallOutcome&& outcome) {
  if (outcome.end != CallEnd::kDone) {
    End(Fail(*env_, *context_, partly_done_ ? CallEnd::kUnknown : outcome.end), outcome.lamport);
  } else if (slot == kReading) {
    PostRead(outcome.lamport);
  } else {
    OnChanged(std::move(outcome));
  }
  return After::kNothing;
}

void ReadCall::PostRead(uint64_t lamport) {
  if (env_->reads.Post([this, lamport] { ReadNow(lamport); })) return;
  End(ToGrpcStatus(
          Overloaded("This node's disk is too slow for so many reads; nothing was done. Retry a little later.")),
      lamport);
}

void ReadCall::ReadNow(uint64_t lamport) {
  if ((size_ || more_) && context_->IsCancelled()) return End(grpc::Status::CANCELLED, lamport);
  const std::optional<NoData> why = needs_data_ ? env_->backend->WhyNoData() : std::nullopt;
  if (why) return End(ToGrpcStatus(FromNoData(*why)), lamport);
  const grpc::Status status = ReadOrFail([&] { return read_(&command_); });
  if (!command_.empty()) return next_ ? SubmitInTurn(lamport) : Submit(lamport);
  if (more_ && status.ok() && more_()) return PostRead(lamport);
  if (size_ && status.ok()) return EndView(lamport);
  End(status, lamport);
}

void ReadCall::EndView(uint64_t lamport) {
  const size_t bytes = size_();
  if (bytes <= connections::kUncountedAnswerBytes) return End(grpc::Status::OK, lamport);
  connections::Quota& budget = connections::AnswerBudget();
  share_ = share_ != nullptr ? budget.Take(bytes) : budget.TryTake(bytes);
  if (share_ != nullptr) {
    share_->WhenTooSlow([this] { context_->TryCancel(); });
    return End(grpc::Status::OK, lamport);
  }
  drop_();
  budget.Await(bytes, [this, lamport](connections::Share turn) {
    share_ = std::move(turn);
    PostRead(lamport);
  });
}

void ReadCall::OnChanged(CallOutcome&& outcome) {
  share_.reset();
  if (next_) next_(outcome.result, &command_);
  const grpc::Status status = reply_(std::move(outcome.result));
  if (!next_ || command_.empty() || !status.ok()) return End(status, outcome.lamport);
  partly_done_ = true;
  SubmitInTurn(outcome.lamport);
}

// Two never fit into the budget together, so other calls wait behind one part per node at most.
void ReadCall::SubmitInTurn(uint64_t lamport) {
  constexpr size_t kPartBytes = connections::kAnswerLimits.bytes / 2 + 1;
  connections::AnswerBudget().Await(kPartBytes, [this, lamport](connections::Share turn) {
    share_ = std::move(turn);
    Submit(lamport);
  });
}

void ReadCall::Submit(uint64_t lamport) {
  const absl::Duration remaining = std::min(UntilDeadline(*context_), env_->settings.request_timeout) - kReplyMargin;
  if (remaining <= absl::ZeroDuration() || (partly_done_ && context_->IsCancelled())) {
    return End(ToGrpcStatus(partly_done_ ? FromCallEnd(CallEnd::kUnknown) : DeadlineTooShort()), lamport);
  }
  // A rerun, or a run of a schedule, is an enqueue like any other.
  const CommandClass command_class =
      QueueOfEnqueue(command_).empty() ? CommandClass::kFollowUp : CommandClass::kNewWork;
  env_->backend->SubmitCommand(
      command_class, next_ ? command_ : std::move(command_), remaining, lamport,
      [this](CallOutcome&& outcome) { env_->replier.Push(this, kChanging, std::move(outcome)); });
}

void ReadCall::End(const grpc::Status& status, uint64_t lamport) {
  StampMetadata(context_, env_->backend, observed_, lamport);
  Finish(status);
}

grpc::Status ReadError(const absl::Status& status, const std::string& queue) {
  if (absl::IsNotFound(status)) return ToGrpcStatus(QueueNotFound(queue));
  const auto name = status.GetPayload(kUnreadableQueue);
  Error error = ReadFailed(status, name ? "queue " + Quoted(std::string(*name)) : "its state");
  if (name) error.metadata.emplace_back("queue", std::string(*name));
  if (const auto next = status.GetPayload(kQueueAfterUnreadable)) {
    error.metadata.emplace_back("next_page_token", std::string(*next));
  }
  return ToGrpcStatus(error);
}

grpc::Status ReadOrFail(const std::function<grpc::Status()>& read) {
  grpc::Status status;
  return RunView("call", [&] { status = read(); }) ? status : ReadError(absl::UnknownError(""), "");
}

}  // namespace fila::api
