#include "client/cpp/work/settler.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/warning_log.h"
#include "client/cpp/cluster/patience.h"
#include "client/cpp/work/pending_calls.h"
#include "client/cpp/work/policy.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "common/text/cut_text.h"
#include "common/text/escape.h"
#include "common/text/names.h"

namespace fila::client {
namespace {

constexpr size_t kReasonBytesMax = 1024;                         // queue.proto
constexpr absl::Duration kNackDelayMax = absl::Hours(366 * 24);  // queue.proto
constexpr size_t kRequestBytesMax = size_t{8} << 20;             // the highest max_request_bytes
// A worker that was stopped waits no longer than this for room in the queue of a follow-up task.
constexpr absl::Duration kCompleteTimeout = absl::Seconds(5);
// If they are refused for a reason that can pass, such as a paused queue, their task waits at least this long.
constexpr absl::Duration kRefusedDelay = absl::Seconds(10);
// How long after the end of its lease an ack is still repeated. A worker that ends by itself, as in a script, must not
// wait out a long outage.
constexpr absl::Duration kLateAckTimeMax = absl::Hours(1);
constexpr absl::Duration kLateAckTimeOfScriptMax = absl::Minutes(1);

absl::Duration WithJitter(absl::Duration pause) {
  constexpr int64_t kSteps = 10'000;
  return pause + pause / 4 * static_cast<int64_t>(RandomNumber() % kSteps) / kSteps;
}

// Says why a node could not even read this request, or nothing.
std::string WhyUnsendable(const v1::CompleteAndEnqueueRequest& request) {
  if (const size_t bytes = request.ByteSizeLong(); bytes > kRequestBytesMax) {
    return absl::StrCat("follow_ups: ", bytes, " bytes are more than one request can have");
  }
  for (int i = 0; i < request.follow_ups_size(); ++i) {
    const v1::NewTask& task = request.follow_ups(i).task();
    bool text =
        IsUtf8(request.follow_ups(i).queue()) && IsUtf8(task.task_id()) && IsUtf8(task.group()) && IsUtf8(task.set());
    for (const auto& [name, value] : task.headers()) text = text && IsUtf8(name) && IsUtf8(value);
    if (!text) return absl::StrCat("follow_ups[", i, "]: queue, id, group, set and headers must be UTF-8");
    if (!IsUtf8(task.replace_key())) return absl::StrCat("follow_ups[", i, "]: replace_key must be UTF-8");
    if (!IsUtf8(task.request_id()) || !IsUtf8(task.webhook_id())) {
      return absl::StrCat("follow_ups[", i, "]: request_id and webhook_id must be UTF-8");
    }
    if (!IsUtf8(task.traceparent()) || !IsUtf8(task.tracestate())) {
      return absl::StrCat("follow_ups[", i, "]: the trace context must be ASCII");
    }
  }
  return "";
}

// A trace is not worth failing a task that is done. It may be invalid, or make the request too large.
bool MayBeDueToTraces(const absl::Status& failure, AfterRefusal next) {
  const std::string reason = ReasonOf(failure);
  return reason.starts_with("TRACE") || reason == "REQUEST_TOO_LARGE" ||
         (next == AfterRefusal::kReject && absl::IsResourceExhausted(failure));
}

// Returns whether there were any.
bool DropTraces(v1::CompleteAndEnqueueRequest* request) {
  bool any = false;
  for (v1::EnqueueRequest& next : *request->mutable_follow_ups()) {
    any = any || !next.task().traceparent().empty() || !next.task().tracestate().empty();
    next.mutable_task()->clear_traceparent();
    next.mutable_task()->clear_tracestate();
  }
  return any;
}

}  // namespace

absl::Duration RetryDelay(uint32_t attempt) {
  constexpr absl::Duration kFirst = absl::Milliseconds(100);
  constexpr absl::Duration kMost = absl::Minutes(7);
  constexpr uint32_t kDoublingsMax = 13;  // enough to reach kMost
  return WithJitter(std::min(kFirst * (1 << std::min(std::max(attempt, 1U) - 1, kDoublingsMax)), kMost));
}

v1::LeaseRef LeaseOf(const v1::LeasedTask& task) {
  v1::LeaseRef lease;
  lease.set_task_id(task.task_id());
  lease.set_lease_token(task.lease_token());
  return lease;
}

std::string Sendable(std::string_view text, size_t bytes_max) { return ReplaceInvalidUtf8(CutText(text, bytes_max)); }

Settler::Settler(Client& client, SendPart send, const WorkerOptions& options, LeaseKeeper& leases,
                 PendingCalls& pending, SettledCallback settled)
    : client_(client),
      send_(std::move(send)),
      options_(options),
      leases_(leases),
      pending_(pending),
      settled_(std::move(settled)) {}

void Settler::Settle(v1::LeasedTask task, Verdict verdict) {
  if (verdict.kind == Verdict::Kind::kLeave) return settled_(task, verdict, Settlement{});
  if (verdict.kind == Verdict::Kind::kAck) return Ack(std::move(task), std::move(verdict));
  Nack(std::move(task), std::move(verdict));
}

// If a node refused the request, the lease would expire and the reason would be lost. So every field is made valid.
void Settler::Nack(v1::LeasedTask task, Verdict verdict) {
  if (!verdict.follow_ups.empty() && !warned_of_nack_.exchange(true)) {
    Log(task, "it is not done, so its follow-up tasks are not added (logged only once)");
  }
  v1::NackRequest request;
  v1::LeaseRef& lease = *request.add_leases() = LeaseOf(task);
  const absl::Duration delay = std::clamp(verdict.delay, absl::ZeroDuration(), kNackDelayMax);
  if (verdict.kind == Verdict::Kind::kNotBegun) {
    request.set_not_begun(true);
    leases_.Remove(task);
  } else if (verdict.kind == Verdict::Kind::kSnooze) {
    request.set_snooze(true);
    request.set_whole_group(verdict.whole_group);
    request.set_reason(Sendable(verdict.reason, kReasonBytesMax));
    *request.mutable_delay() = ToProto(delay);
  } else {
    if (absl::StripAsciiWhitespace(verdict.reason).empty()) verdict.reason = "the handler failed and gave no reason";
    request.set_reason(Sendable(verdict.reason, kReasonBytesMax));
    request.set_stack_trace(Sendable(CutMiddle(verdict.stack_trace, kStackTraceBytesMax), kStackTraceBytesMax));
    request.set_reject(verdict.reject);
    request.set_backoff(!verdict.reject && verdict.delay == kAutomaticDelay);
    if (!verdict.reject && !request.backoff()) *request.mutable_delay() = ToProto(delay);
    if (std::optional<v1::Progress> last = leases_.LastProgress(task)) *lease.mutable_progress() = *std::move(last);
  }
  SendNack(request, std::move(task), std::move(verdict), LeaseEnd());
}

void Settler::Ack(v1::LeasedTask task, Verdict verdict) {
  if (verdict.result.size() > kResultBytesMax) {
    verdict.result_problem = absl::StrCat("the result was dropped: it has ", verdict.result.size(),
                                          " bytes; the limit is ", kResultBytesMax);
    verdict.result.clear();
  }
  v1::LeaseRef lease = LeaseOf(task);
  if (!verdict.result_problem.empty()) {
    Log(task, verdict.result_problem);
    const std::string_view problem = CutText(verdict.result_problem, kReasonBytesMax);
    lease.set_result_problem(IsUtf8(problem) ? std::string(problem) : "the result is missing or incomplete");
  }
  lease.set_result(std::exchange(verdict.result, {}));
  if (verdict.follow_ups.empty()) return SendAck(std::move(lease), std::move(task), std::move(verdict), AckDeadline());
  v1::CompleteAndEnqueueRequest request;
  request.set_queue(options_.queue);
  *request.mutable_lease() = std::move(lease);
  for (v1::EnqueueRequest& next : std::exchange(verdict.follow_ups, {})) *request.add_follow_ups() = std::move(next);
  if (const std::string why = WhyUnsendable(request); !why.empty()) return RejectForFollowUp(std::move(task), why);
  for (v1::EnqueueRequest& next : *request.mutable_follow_ups()) {
    if (task.traceparent().empty() || !next.task().traceparent().empty()) continue;
    next.mutable_task()->set_traceparent(task.traceparent());
    next.mutable_task()->set_tracestate(task.tracestate());
  }
  Complete(std::move(request), std::move(task), verdict, Route::kShared);
}

// Another attempt would repeat the work, only to fail in the same way.
void Settler::RejectForFollowUp(v1::LeasedTask task, const std::string& why) {
  std::string reason = absl::StrCat("a follow-up task can never be added: ", why);
  Log(task, absl::StrCat("it becomes a dead letter, because ", reason));
  Settle(std::move(task), Verdict::Reject(std::move(reason)));
}

void Settler::Log(const v1::LeasedTask& task, const std::string& text) const {
  WriteLog(options_.log, absl::StrCat("task ", task.task_id(), ": ", text));
}

void Settler::SendAck(v1::LeaseRef lease, v1::LeasedTask task, Verdict verdict, SteadyTime until) {
  auto on_answer = [this, lease, task = std::move(task), verdict = std::move(verdict),
                    until](absl::StatusOr<v1::AckStatus> status) mutable {
    if (GoesOn(status.status(), until)) {
      return SendAck(std::move(lease), std::move(task), std::move(verdict), until);
    }
    settled_(task, verdict, {.status = std::move(status)});
  };
  client_.AckAsync(options_.queue, std::move(lease), pending_.Add<v1::AckStatus>(std::move(on_answer)));
}

void Settler::SendNack(const v1::NackRequest& request, v1::LeasedTask task, Verdict verdict, SteadyTime until) {
  auto on_answer = [this, request, task = std::move(task), verdict = std::move(verdict),
                    until](const absl::StatusOr<v1::SettleResult>& response) mutable {
    if (GoesOn(response.status(), until)) return SendNack(request, std::move(task), std::move(verdict), until);
    Settlement settlement{.status = v1::ACK_STATUS_UNSPECIFIED};
    if (!response.ok()) {
      settlement.status = response.status();
    } else if (response->nack().results_size() == 1) {
      settlement = {.status = response->nack().results(0).status(), .dead = response->nack().results(0).dead()};
    }
    settled_(task, verdict, settlement);
  };
  Part part{.done = pending_.Add<v1::SettleResult>(std::move(on_answer))};
  *part.request.mutable_nack() = request;
  send_(std::move(part));
}

SteadyTime Settler::AckDeadline() const {
  const bool waits_on = options_.when_empty == WorkerOptions::WhenEmpty::kWaitOn;
  return Later(LeaseEnd(), waits_on ? kLateAckTimeMax : kLateAckTimeOfScriptMax);
}

// Whether to send an ack or nack again. While no majority answers, it is worth sending for longer than one call lasts.
// A server that has no room for calls gets no more of them.
bool Settler::GoesOn(const absl::Status& failure, SteadyTime until) const {
  return IsTemporary(failure) && !absl::IsResourceExhausted(failure) &&
         (stopped_ ? !pending_.given_up() : std::chrono::steady_clock::now() < until);
}

// Thousands of tasks can wait at once, so one line stands for all.
void Settler::LogWaitForRoom(const v1::LeasedTask& task, const absl::Status& failure) {
  const SteadyTime now = std::chrono::steady_clock::now();
  SteadyTime due = next_wait_line_;
  if (now < due || !next_wait_line_.compare_exchange_strong(due, Later(now, absl::Minutes(1)))) return;
  Log(task, absl::StrCat("it waits until its follow-up tasks are added, as may others: ", failure.message()));
}

// If a follow-up task is refused for the moment, for example because its queue is full, the work waits here with its
// lease, until the worker is stopped. Such repeats go alone, so they burden no other task's call.
void Settler::Complete(v1::CompleteAndEnqueueRequest request, v1::LeasedTask task, const Verdict& verdict,
                       Route route) {
  const absl::Duration timeout = kCompleteTimeout + UploadTime(request.ByteSizeLong());
  auto on_answer = [this, request, task = std::move(task),
                    verdict](absl::StatusOr<v1::CompleteAndEnqueueResponse> response) mutable {
    if (response.ok()) return settled_(task, verdict, {.status = response->status()});
    const absl::Status& failure = response.status();
    if (pending_.given_up()) return settled_(task, verdict, {.status = failure});
    const AfterRefusal next = DecideRefusal(failure, stopped_);
    if (MayBeDueToTraces(failure, next) && DropTraces(&request)) {
      Log(task, absl::StrCat("trying its follow-up tasks without their trace contexts: ", failure.message()));
      return Complete(std::move(request), std::move(task), verdict);
    }
    if (next == AfterRefusal::kRepeat) {
      if (absl::IsResourceExhausted(failure)) {
        leases_.ForgetAck(task);  // the worker's own dequeues may be what makes room
        LogWaitForRoom(task, failure);
      } else {
        leases_.ExpectAck(task);
      }
      return Complete(std::move(request), std::move(task), verdict);
    }
    if (next == AfterRefusal::kReturn && !warned_of_return_.exchange(true)) {
      Log(task, "it must be done again, because its follow-up tasks had no room (logged only once)");
    }
    if (next == AfterRefusal::kReject) return RejectForFollowUp(std::move(task), std::string(failure.message()));
    std::string reason(failure.message());
    if (reason.empty())
      reason = absl::StrCat("a follow-up task was refused: ", absl::StatusCodeToString(failure.code()));
    if (next == AfterRefusal::kReturn) return Settle(std::move(task), Verdict::NotBegun(std::move(reason)));
    const absl::Duration delay = std::max(WithJitter(kRefusedDelay), RetryDelay(task.attempt()));
    Settle(std::move(task), Verdict::Retry(std::move(reason), delay));
  };
  auto done = pending_.Add<v1::CompleteAndEnqueueResponse>(std::move(on_answer));
  if (route == Route::kAlone) return client_.CompleteAndEnqueueAsync(std::move(request), std::move(done), timeout);
  Part part{.timeout = timeout};
  *part.request.mutable_complete() = std::move(request);
  part.done = [done = std::move(done)](absl::StatusOr<v1::SettleResult> result) mutable {
    if (!result.ok()) return std::move(done)(result.status());
    std::move(done)(std::move(*result->mutable_complete()));
  };
  send_(std::move(part));
}

}  // namespace fila::client
