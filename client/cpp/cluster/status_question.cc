#include "client/cpp/cluster/status_question.h"

#include <memory>
#include <utility>

#include "client/cpp/base/runtime.h"

namespace fila::client {
namespace {

// An unanswered GetClusterStatus.
struct Question {
  Node::Ptr node;
  grpc::ClientContext context;
  v1::GetClusterStatusRequest request;
  uint64_t token_version = 0;
  StatusAnswer answer;
  absl::AnyInvocable<void(const StatusAnswer&) &&> done;
};

}  // namespace

void AskStatus(Runtime& runtime, Node::Ptr node, absl::Duration timeout,
               absl::AnyInvocable<void(const StatusAnswer&) &&> done) {
  // Don't ask after the client has waited for all questions to end. This one would end on a thread of gRPC, and destroy
  // the last connection of the process there.
  if (runtime.stopping || !runtime.gate.TryEnter()) return;
  const int round_trips = node->connected() ? 1 : 3;  // TCP and HTTP/2 each take one to connect
  const SteadyTime asked_at = std::chrono::steady_clock::now();
  auto question = std::make_shared<Question>();
  Question& asked = *question;
  asked.node = std::move(node);
  asked.done = std::move(done);
  asked.context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout));
  asked.token_version = runtime.Stamp(&asked.context);
  auto on_answer = [&runtime, round_trips, asked_at,
                    question = std::move(question)](const grpc::Status& status) mutable {
    question->node->Remove(&question->context);
    question->answer.status = status;
    question->answer.round_trip = absl::FromChrono(std::chrono::steady_clock::now() - asked_at) / round_trips;
    if (status.ok()) question->answer.from = question->context.peer();
    if (!status.ok()) question->node->Reconsider(Classify(status), question->token_version);  // it may be outdated
    // Move the question to the loop. It owns the connection, which must not be destroyed on a thread of gRPC.
    runtime.loop.Post([&runtime, question = std::move(question)] {
      if (!runtime.stopping) std::move(question->done)(question->answer);
      runtime.gate.Leave();
    });
  };
  Stubs& stubs = asked.node->Add(&asked.context);
  stubs.cluster().async()->GetClusterStatus(&asked.context, &asked.request, &asked.answer.response,
                                            std::move(on_answer));
}

}  // namespace fila::client
