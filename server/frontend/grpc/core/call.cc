#include "server/frontend/grpc/core/call.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "grpc/support/time.h"

namespace fila::api {

absl::Duration UntilDeadline(const grpc::ServerContextBase& context) {
  const gpr_timespec deadline = context.raw_deadline();
  if (gpr_time_cmp(deadline, gpr_inf_future(deadline.clock_type)) == 0) return absl::InfiniteDuration();
  const gpr_timespec left = gpr_time_sub(deadline, gpr_now(deadline.clock_type));
  const absl::Duration remaining = absl::Seconds(left.tv_sec) + absl::Nanoseconds(left.tv_nsec);
  return remaining < absl::Seconds(1) ? remaining : remaining - remaining / 100;
}

// The other end of an in-process channel is "unknown" in gRPC 1.51, and empty in 1.83. A socket always has an address.
std::string PeerOf(const grpc::ServerContextBase& context) {
  std::string peer = context.peer();
  if (peer == "unknown") peer.clear();
  return peer;
}

WaitTimes PlanWaitTimes(const Arrival& arrival, absl::Duration asked) {
  absl::Duration until_deadline = arrival.until_deadline;
  if (asked > absl::ZeroDuration() && UntilDeadline(*arrival.context) == absl::InfiniteDuration()) {
    until_deadline = std::max(until_deadline, asked + kAfterWait);
  }
  return {.wait = std::clamp(until_deadline - kWaitMargin, absl::ZeroDuration(), asked),
          .remaining = until_deadline - kReplyMargin};
}

void StampMetadata(grpc::CallbackServerContext* context, Backend* backend, uint64_t observed, uint64_t lamport) {
  if (lamport <= observed) lamport = backend->Lamport(observed);
  LeaderHint leader = backend->leader();
  context->AddInitialMetadata("fila-lamport", absl::StrCat(lamport));
  context->AddInitialMetadata("fila-epoch", ToString(leader.epoch));
  // gRPC would end this process for any other character, and these values come from other nodes.
  const auto sendable = [](const std::string& text) { return std::ranges::all_of(text, absl::ascii_isprint); };
  context->AddInitialMetadata("fila-leader", sendable(leader.address) ? std::move(leader.address) : "");
  if (!leader.cluster_id.empty() && sendable(leader.cluster_id)) {
    context->AddInitialMetadata("fila-cluster", leader.cluster_id);
  }
}

void HangUpIfSentAway(const ApiEnv& env, const grpc::ServerContextBase& context) {
  if (env.backend->sends_away()) env.hang_up(PeerOf(context));
}

grpc::Status Fail(const ApiEnv& env, const grpc::ServerContextBase& context, CallEnd end) {
  HangUpIfSentAway(env, context);
  return ToGrpcStatus(FromCallEnd(end));
}

CallEnd WhyNoLeader(const Backend& backend) { return backend.sends_away().value_or(CallEnd::kNoLeader); }

grpc::ServerUnaryReactor* FinishAtOnce(grpc::CallbackServerContext* context, Backend* backend, uint64_t observed,
                                       const grpc::Status& status) {
  StampMetadata(context, backend, observed, 0);
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  reactor->Finish(status);
  return reactor;
}

grpc::ServerUnaryReactor* Refuse(const Arrival& arrival, const Error& error) {
  const ApiEnv& env = *arrival.env;
  if (error.code == grpc::StatusCode::UNAVAILABLE) HangUpIfSentAway(env, *arrival.context);
  return FinishAtOnce(arrival.context, env.backend, arrival.lamport, StatusOfRefusal(env, error));
}

grpc::Status StatusOfRefusal(const ApiEnv& env, const Error& error) {
  const bool set_aside = error.reason == "NO_LEADER" && env.backend->sends_away() == CallEnd::kSetAside;
  return ToGrpcStatus(set_aside ? FromCallEnd(CallEnd::kSetAside) : error);
}

Error EnqueueError(ApiEnv* env, CallEnd end) {
  Error error = FromCallEnd(end);
  if (end == CallEnd::kOverloaded) error.retry_after = env->retries.OnRefused(absl::Now());
  return error;
}

grpc::Status NoteCommandEnd(ApiEnv* env, CallEnd end) {
  if (end != CallEnd::kDone) return ToGrpcStatus(EnqueueError(env, end));
  env->retries.OnFinished(absl::Now());
  return grpc::Status::OK;
}

grpc::Status NoteCommandEnd(ApiEnv* env, const grpc::ServerContextBase& context, CallEnd end) {
  if (end != CallEnd::kDone) HangUpIfSentAway(*env, context);
  return NoteCommandEnd(env, end);
}

void CommandCall::Submit(CommandClass command_class, std::string command, const Arrival& arrival) {
  env_ = arrival.env;
  context_ = arrival.context;
  observed_ = arrival.lamport;
  env_->backend->SubmitCommand(command_class, std::move(command), arrival.remaining, arrival.lamport,
                               [this](CallOutcome&& outcome) { env_->replier.Push(this, 0, std::move(outcome)); });
}

OutcomeSink::After CommandCall::OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) {
  StampMetadata(context_, env_->backend, observed_, outcome.lamport);
  const grpc::Status ended = NoteCommandEnd(env_, *context_, outcome.end);
  Finish(ended.ok() ? Reply(std::move(outcome.result)) : ended);
  return After::kNothing;
}

}  // namespace fila::api
