#include "client/cpp/produce/wait_task.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/unary_call.h"

namespace fila::client {
namespace {

constexpr absl::Duration kWaitOfCallMax = absl::Seconds(30);
constexpr absl::Duration kTimeForLastAnswer = absl::Seconds(1);  // so that even a timeout of 0 asks once
constexpr absl::Duration kPauseAfterFailedWait = absl::Milliseconds(500);

absl::Status WhyNotDone(const std::string& task, const v1::WaitTaskResponse& response) {
  const auto error = [&](const char* reason, const std::string& what) {
    const char* const colon = response.reason().empty() ? "" : ": ";
    return WithReason(absl::FailedPreconditionError(absl::StrCat(task, what, colon, response.reason())), reason);
  };
  if (response.end() == v1::TASK_END_DEAD) return error("TASK_DEAD", " is a dead letter");
  if (response.replaced_by().empty()) return error("TASK_CANCELLED", " was cancelled");
  return error("TASK_REPLACED", " was replaced by task " + response.replaced_by());
}

template <typename Response, typename Request>
absl::StatusOr<Response> CallWithWait(Core& core, typename UnaryCall<Request, Response>::Start start, Request request,
                                      absl::Duration patience) {
  Handover<absl::StatusOr<Response>> result;
  const absl::Duration wait = std::max(FromProto(request.wait()), absl::ZeroDuration());
  const Load load = wait > absl::ZeroDuration() ? Load::kPoll : Load::kCall;
  UnaryCall<Request, Response>::Run(
      core, {.timeout = patience + wait, .effect = Effect::kRead, .load = load}, start, std::move(request),
      [&result](absl::StatusOr<Response> response, CallNotes) { result.Set(std::move(response)); }, ShortenWait(wait));
  return result.Wait();
}

}  // namespace

absl::StatusOr<v1::WaitTaskResponse> WaitOnce(Core& core, v1::WaitTaskRequest request, absl::Duration patience) {
  return CallWithWait<v1::WaitTaskResponse>(core, StartWaitTask, std::move(request), patience);
}

absl::StatusOr<v1::GetSetResponse> WaitOnce(Core& core, v1::GetSetRequest request, absl::Duration patience) {
  return CallWithWait<v1::GetSetResponse>(core, StartGetSet, std::move(request), patience);
}

absl::StatusOr<v1::WaitTaskResponse> AwaitDone(Core& core, std::string_view queue, std::string_view task_id,
                                               absl::Duration timeout) {
  const SteadyTime began = std::chrono::steady_clock::now();
  const auto left = [began, timeout] {
    return std::max(timeout - absl::FromChrono(std::chrono::steady_clock::now() - began), absl::ZeroDuration());
  };
  v1::WaitTaskRequest request;
  request.set_queue(std::string(queue));
  request.set_task_id(std::string(task_id));
  const std::string task = "task " + request.task_id();
  while (true) {
    const absl::Duration wait = std::min(left(), kWaitOfCallMax);
    *request.mutable_wait() = ToProto(wait);
    const absl::Duration patience = std::min(core.options.timeout, std::max(left() - wait, kTimeForLastAnswer));
    absl::StatusOr<v1::WaitTaskResponse> response = WaitOnce(core, request, patience);
    if (!response.ok()) {
      if (!IsTemporary(response.status()) || left() == absl::ZeroDuration()) return response;
      absl::SleepFor(std::min(left(), kPauseAfterFailedWait));
    } else if (response->end() == v1::TASK_END_DONE) {
      if (response->result_problem().empty()) return response;
      return WithReason(absl::FailedPreconditionError(absl::StrCat(
                            task, " is done, but its result is missing or incomplete: ", response->result_problem())),
                        "RESULT_INCOMPLETE");
    } else if (response->end() != v1::TASK_END_UNSPECIFIED) {
      return WhyNotDone(task, *response);
    } else if (left() == absl::ZeroDuration()) {
      return absl::DeadlineExceededError(absl::StrCat(task, " has not ended within ", absl::FormatDuration(timeout)));
    }
  }
}

}  // namespace fila::client
