#include "client/cpp/work/settle_call.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/cluster/unary_call.h"
#include "common/base/invariant.h"

namespace fila::client {
namespace {

absl::Duration TimeUntil(SteadyTime deadline) { return absl::FromChrono(deadline - std::chrono::steady_clock::now()); }

// Makes the part's plain call. Its timeout applies as well as the plan's.
void CallFor(Core& core, const std::string& queue, Part part, CallPlan plan) {
  plan.timeout = std::min(plan.timeout, part.timeout);
  const auto run = [&]<typename Request, typename Response>(Request* request, auto start,
                                                            Response* (v1::SettleResult::*field)()) {
    request->set_queue(queue);
    UnaryCall<Request, Response>::Run(
        core, plan, start, std::move(*request),
        [field, done = std::move(part.done)](absl::StatusOr<Response> response, CallNotes) mutable {
          if (!response.ok()) return std::move(done)(response.status());
          v1::SettleResult result;
          *(result.*field)() = *std::move(response);
          std::move(done)(std::move(result));
        });
  };
  switch (part.request.verdict_case()) {
    case v1::SettlePart::kAck:
      return run(part.request.mutable_ack(), StartAck, &v1::SettleResult::mutable_ack);
    case v1::SettlePart::kNack:
      return run(part.request.mutable_nack(), StartNack, &v1::SettleResult::mutable_nack);
    case v1::SettlePart::kComplete:
      return run(part.request.mutable_complete(), StartCompleteAndEnqueue, &v1::SettleResult::mutable_complete);
    case v1::SettlePart::kExtend:  // a handler waits for its checkpoint, so that never waits for a call to share
    case v1::SettlePart::VERDICT_NOT_SET:
      FILA_INVARIANT(false, "a part has no verdict");
  }
}

void SendOnlyPart(Core& core, const std::string& queue, Part part, SteadyTime deadline,
                  std::function<void()> released) {
  // A call's hook and its callback never run at the same time.
  const auto release = [pending = std::make_shared<std::function<void()>>(std::move(released))] {
    if (*pending != nullptr) std::exchange(*pending, nullptr)();
  };
  part.done = [release, done = std::move(part.done)](absl::StatusOr<v1::SettleResult> result) mutable {
    std::move(done)(std::move(result));
    release();
  };
  CallPlan plan{.timeout = TimeUntil(deadline)};
  if (part.request.has_complete()) plan.on_no_room = release;
  CallFor(core, queue, std::move(part), std::move(plan));
}

// Ends a part with its result, or gives it another attempt.
void TakeResult(Core& core, const std::string& queue, Part part, v1::SettleResult result, CallPlan plan) {
  if (!result.has_error()) {
    core.warnings.Read(part.request.complete(), result.complete());
    return std::move(part.done)(std::move(result));
  }
  const Failure failure = Classify(result.error());
  // Only a call of its own finds out whether a renewed token or certificate helps.
  const bool retry = failure.retry || absl::IsPermissionDenied(failure.status);
  if (!retry || failure.retry_after + kAttemptTimeMin >= plan.timeout || core.stopping) {
    return std::move(part.done)(FinalStatus(failure, plan.maybe_done));
  }
  plan.pause = failure.retry_after;
  plan.maybe_done = plan.maybe_done || failure.maybe_done;
  CallFor(core, queue, std::move(part), std::move(plan));
}

}  // namespace

void SendAlone(Core& core, const std::string& queue, Part part) {
  CallFor(core, queue, std::move(part), {.timeout = core.options.timeout});
}

void SendTogether(Core& core, const std::string& queue, std::vector<Part> parts, SteadyTime deadline,
                  std::function<void()> released) {
  if (parts.size() == 1) return SendOnlyPart(core, queue, std::move(parts.front()), deadline, std::move(released));
  v1::SettleRequest request;
  request.set_queue(queue);
  for (const Part& part : parts) *request.add_parts() = part.request;
  auto on_answer = [&core, queue, parts = std::move(parts), deadline, released = std::move(released)](
                       absl::StatusOr<v1::SettleResponse> response, CallNotes notes) mutable {
    if (response.ok() && response->results_size() != std::ssize(parts)) {
      response = WithOutcome(absl::InternalError("the node did not send a result for each part"), /*maybe_done=*/true);
    }
    const CallPlan alone{.timeout = TimeUntil(deadline), .maybe_done = notes.earlier_maybe_done};
    int position = 0;
    for (Part& part : parts) {
      if (response.ok()) {
        TakeResult(core, queue, std::move(part), std::move(*response->mutable_results(position++)), alone);
      } else if (notes.refused_for_good) {  // perhaps only because of one part, or of their sum
        CallFor(core, queue, std::move(part), alone);
      } else {
        std::move(part.done)(response.status());
      }
    }
    released();
  };
  UnaryCall<v1::SettleRequest, v1::SettleResponse>::Run(core, {.timeout = TimeUntil(deadline)}, StartSettle,
                                                        std::move(request), std::move(on_answer));
}

}  // namespace fila::client
