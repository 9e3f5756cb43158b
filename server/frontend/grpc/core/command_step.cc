#include "server/frontend/grpc/core/command_step.h"

#include <memory>
#include <utility>

namespace fila::api {
namespace {

// Deletes itself.
struct DirectCommand final : OutcomeSink {
  After OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) override {
    const std::unique_ptr<DirectCommand> self(this);
    const grpc::Status ended = NoteCommandEnd(env, outcome.end);
    done(ended.ok() ? answer(outcome.result) : ended, env->backend->leader());
    return After::kNothing;
  }

  ApiEnv* env = nullptr;
  decltype(CommandStep::answer) answer;
  DirectDone done;
};

}  // namespace

grpc::ServerUnaryReactor* RunOverGrpc(const Arrival& arrival, CommandStep step) {
  if (step.command.empty()) {
    return FinishAtOnce(arrival.context, arrival.env->backend, arrival.lamport, grpc::Status::OK);
  }
  return StartCommand(arrival, step.command_class, std::move(step.command), std::move(step.answer));
}

void RunDirectly(const Arrival& arrival, CommandStep step, DirectDone done) {
  Backend& backend = *arrival.env->backend;
  if (step.command.empty()) return done(grpc::Status::OK, backend.leader());
  auto* const call = new DirectCommand;
  call->env = arrival.env;
  call->answer = std::move(step.answer);
  call->done = std::move(done);
  backend.SubmitCommand(step.command_class, std::move(step.command), arrival.remaining, arrival.lamport,
                        [call](CallOutcome&& outcome) { call->env->replier.Push(call, 0, std::move(outcome)); });
}

}  // namespace fila::api
