#include "server/frontend/shared/requests/validation.h"

#include <algorithm>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/base/uuid.h"
#include "common/text/cut_text.h"
#include "server/common/consensus/crc32c.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/enqueue_plan.h"

namespace fila::api {
namespace {

// What happens to a lease that names no possible task, or has a result although its task is not done.
enum class BadLeases { kRefuse, kFailAlone };

struct UpdateTerms {
  const std::string& queue;  // a part of a Settle has none of its own
  BadLeases bad = BadLeases::kRefuse;
};

// The bytes of a request that go into no command, and so don't count towards its limit.
size_t CutBytes(const std::string& text, size_t kept = kReasonBytesMax) {
  return text.size() - std::min(text.size(), kept);
}
size_t CutBytes(const v1::LeaseRef& lease) {
  return CutBytes(lease.result_problem()) + CutBytes(lease.progress().note()) + CutBytes(lease.reason()) +
         CutBytes(lease.stack_trace(), kStackTraceBytesMax) +
         (lease.result().size() > kResultBytesMax ? lease.result().size() : 0);
}

void CopyResult(const v1::LeaseRef& from, storage::v1::Lease* to) {
  if (from.result().size() > kResultBytesMax) {
    const std::string also = from.result_problem().empty() ? "" : "; " + from.result_problem();
    to->set_result_problem(std::string(CutText(ProblemWithResult(from) + also, kReasonBytesMax)));
    return;
  }
  to->set_result(from.result());
  if (!from.result_problem().empty()) {
    to->set_result_problem(std::string(CutText(from.result_problem(), kReasonBytesMax)));
  }
}

void CopyProgress(const v1::Progress& from, storage::v1::Progress* to) {
  to->set_done(from.done());
  to->set_total(from.total());
  to->set_note(std::string(CutText(from.note(), kReasonBytesMax)));
}

// A cut checkpoint would make the next delivery go on in the wrong place.
Refusal CopyCheckpoint(const v1::LeaseRef& from, int position, storage::v1::Lease* to) {
  const std::string& checkpoint = from.checkpoint();
  if (checkpoint.size() > kCheckpointBytesMax) {
    return BadField(absl::StrCat("leases[", position, "].checkpoint"), "CHECKPOINT_TOO_LARGE",
                    absl::StrCat("has ", checkpoint.size(), " bytes; the limit is ", kCheckpointBytesMax));
  }
  to->set_checkpoint(checkpoint);
  to->set_checkpoint_number(from.checkpoint_number());
  return std::nullopt;
}

Refusal CheckLeaseCount(int count) {
  if (count == 0) return BadField("leases", "LEASES_EMPTY", "must be 1-1,000 leases; there are none");
  if (count <= kLeasesPerRequestMax) return std::nullopt;
  return BadField("leases", "LEASES_TOO_MANY", absl::StrCat("must be 1-1,000 leases, not ", count, "; split them"));
}

// The common part of Ack, Nack and ExtendLease.
template <typename Request, typename Command>
Refusal CopyLeaseUpdate(const Request& request, const ApiSettings& settings, const UpdateTerms& terms,
                        Command* command) {
  size_t bytes = request.ByteSizeLong();
  for (const v1::LeaseRef& lease : request.leases()) bytes -= CutBytes(lease);
  if constexpr (std::is_same_v<Request, v1::NackRequest>)
    bytes -= CutBytes(request.reason()) + request.stack_trace().size();
  if (Refusal refusal = CheckRequestBytes(bytes, settings)) return refusal;
  if (Refusal refusal = CheckQueue(terms.queue)) return refusal;
  command->set_queue(QueueOrDefault(terms.queue));
  if (Refusal refusal = CheckLeaseCount(request.leases_size())) return refusal;
  for (int i = 0; i < request.leases_size(); ++i) {
    const v1::LeaseRef& from = request.leases(i);
    storage::v1::Lease* to = command->add_leases();
    if (!IsTaskId(from.task_id())) {
      if (terms.bad == BadLeases::kRefuse) return BadTaskId(absl::StrCat("leases[", i, "].task_id"));
      continue;  // no task has the empty id
    }
    to->set_task_id(from.task_id());
    to->set_token(from.lease_token());
    if (!std::is_same_v<Request, v1::AckRequest> && from.has_progress()) {
      CopyProgress(from.progress(), to->mutable_progress());
    }
    if (!std::is_same_v<Request, v1::AckRequest> && from.has_checkpoint()) {
      if (Refusal refusal = CopyCheckpoint(from, i, to)) return refusal;
    }
    if (std::is_same_v<Request, v1::AckRequest>) {
      CopyResult(from, to);
    } else if (!from.result().empty() && terms.bad == BadLeases::kRefuse) {
      return BadField(absl::StrCat("leases[", i, "].result"), "RESULT_NOT_DONE", "is only for tasks that are done");
    }
  }
  return std::nullopt;
}

// Sets lease_duration_us and default_duration of a LeaseCommand or ExtendCommand.
template <typename Request, typename Command>
Refusal SetLeaseDuration(const Request& request, const ApiSettings& settings, Command* command) {
  command->set_lease_duration_us(absl::ToInt64Microseconds(settings.lease_default));
  command->set_default_duration(true);
  if (!request.has_lease_duration()) return std::nullopt;
  const std::optional<absl::Duration> duration = ToDuration(request.lease_duration());
  if (duration == absl::ZeroDuration()) return std::nullopt;
  if (!duration || *duration < kLeaseDurationMin || *duration > kLeaseDurationMax) {
    return BadField("lease_duration", "LEASE_DURATION_OUT_OF_RANGE",
                    "must be from 1s to 12 hours (43200s); absent or 0 means the default");
  }
  command->set_lease_duration_us(ToMicrosUp(*duration));
  command->set_default_duration(false);
  return std::nullopt;
}

Refusal FillUpdate(const v1::AckRequest& request, const ApiSettings& settings, const UpdateTerms& terms,
                   storage::v1::Command* made) {
  return CopyLeaseUpdate(request, settings, terms, made->mutable_ack());
}

// For tasks that the worker has not started.
Refusal FillRelease(const v1::NackRequest& request, const ApiSettings& settings, const UpdateTerms& terms,
                    storage::v1::Command* made) {
  if (Refusal refusal = CopyLeaseUpdate(request, settings, terms, made->mutable_release())) return refusal;
  const auto has_reason = [](const auto& message) { return !message.reason().empty(); };
  if (!IsZero(request.delay()) || has_reason(request) || std::ranges::any_of(request.leases(), has_reason)) {
    return BadField("not_begun", "NOT_BEGUN_WITH_DELAY_OR_REASON", "can't be used with delay or reason");
  }
  if (request.reject()) return BadField("reject", "REJECT_WITH_DELAY_OR_NOT_BEGUN", "can't be used with not_begun");
  made->mutable_release()->set_by_holder(true);
  return std::nullopt;
}

// From a request or one of its leases. A snooze is no failure, so it has no stack trace.
template <typename From, typename To>
void CopyReason(const v1::NackRequest& request, const From& from, To* to) {
  to->set_reason(std::string(CutText(from.reason(), kReasonBytesMax)));
  if (!request.snooze()) to->set_stack_trace(CutMiddle(from.stack_trace(), kStackTraceBytesMax));
}

// Leases can have their own reasons and stack traces. `nack` has all leases of the request.
Refusal CopyOwnReasons(const v1::NackRequest& request, const ApiSettings& settings, storage::v1::NackCommand* nack) {
  bool has_any = false;
  for (int i = 0; i < request.leases_size(); ++i) {
    const v1::LeaseRef& from = request.leases(i);
    if (from.reason().empty() && from.stack_trace().empty()) continue;
    has_any = true;
    CopyReason(request, from, nack->mutable_leases(i));
  }
  return has_any ? Require(kOwnReasons, settings) : std::nullopt;
}

Refusal FillUpdate(const v1::NackRequest& request, const ApiSettings& settings, const UpdateTerms& terms,
                   storage::v1::Command* made) {
  if (request.whole_group() && !request.snooze()) {
    return BadField("whole_group", "WHOLE_GROUP_WITHOUT_SNOOZE", "needs snooze");
  }
  if (request.snooze() && (request.not_begun() || request.reject())) {
    return BadField("snooze", "SNOOZE_WITH_REJECT_OR_NOT_BEGUN", "can't be used with reject or not_begun");
  }
  if (request.backoff() && (request.not_begun() || request.reject() || request.snooze())) {
    return BadField("backoff", "BACKOFF_WITHOUT_RETRY", "can't be used with not_begun, reject or snooze");
  }
  if (request.not_begun()) return FillRelease(request, settings, terms, made);
  if (Refusal refusal = CopyLeaseUpdate(request, settings, terms, made->mutable_nack())) return refusal;
  const std::optional<int64_t> delay_us = ToDelay(request.delay());
  if (!delay_us) return BadDelay("delay");
  if (request.reject() && *delay_us != 0) {
    return BadField("reject", "REJECT_WITH_DELAY_OR_NOT_BEGUN", "can't be used with delay");
  }
  made->mutable_nack()->set_delay_us(*delay_us);
  made->mutable_nack()->set_backoff(request.backoff() ||
                                    !(request.has_delay() || request.reject() || request.snooze()));
  made->mutable_nack()->set_reject(request.reject());
  CopyReason(request, request, made->mutable_nack());
  made->mutable_nack()->set_snooze(request.snooze());
  made->mutable_nack()->set_whole_group(request.whole_group());
  return CopyOwnReasons(request, settings, made->mutable_nack());
}

Refusal FillUpdate(const v1::ExtendLeaseRequest& request, const ApiSettings& settings, const UpdateTerms& terms,
                   storage::v1::Command* made) {
  if (terms.bad == BadLeases::kRefuse) {  // a stream has its own name
    if (Refusal r = CheckName(request.worker_id(), kWorkerIdBytesMax, "worker_id", "WORKER_ID_INVALID")) return r;
  }
  if (Refusal refusal = CopyLeaseUpdate(request, settings, terms, made->mutable_extend())) return refusal;
  if (Refusal refusal = request.no_retry() ? Require(kNoRetry, settings) : std::nullopt) return refusal;
  made->mutable_extend()->set_no_retry(request.no_retry());
  made->mutable_extend()->set_call(static_cast<uint32_t>(RandomNumber()));
  return SetLeaseDuration(request, settings, made->mutable_extend());
}

template <typename Request>
Refusal PlanUpdate(const Request& request, const ApiSettings& settings, const UpdateTerms& terms,
                   std::string* command) {
  storage::v1::Command made;
  if (Refusal refusal = FillUpdate(request, settings, terms, &made)) return refusal;
  *command = made.SerializeAsString();
  return std::nullopt;
}

Error InFollowUp(Error error, int position) {
  return InField(absl::StrCat("follow_ups[", position, "]"), std::move(error));
}

// Every repeat of the call must name the same task. No other lease of this cluster has the token. But imported tasks
// bring their ids from a cluster that has used the same tokens, so the finished task's id goes in too.
std::string IdAfter(const v1::LeaseRef& lease, int position) {
  return absl::StrCat("after-", lease.lease_token(), "-", position, "-",
                      absl::Hex(Crc32c(lease.task_id()), absl::kZeroPad8));
}

Refusal FillCompletion(const v1::CompleteAndEnqueueRequest& request, const std::string& queue,
                       const ApiSettings& settings, CompletionPlan* plan) {
  plan->request_bytes = request.ByteSizeLong();
  if (Refusal refusal = CheckRequestBytes(plan->request_bytes - CutBytes(request.lease()), settings)) return refusal;
  storage::v1::Command made;
  storage::v1::CompleteCommand* complete = made.mutable_complete();
  if (Refusal refusal = CopyLease(queue, request.lease(), complete->mutable_ack())) return refusal;
  const int count = request.follow_ups_size();
  if (count == 0 || count > kFollowUpsMax) {
    return BadField("follow_ups", "FOLLOW_UPS_OUT_OF_RANGE", absl::StrCat("must be 1-1,000 tasks, not ", count));
  }
  const absl::Time now = absl::Now();
  std::set<std::pair<std::string, std::string>> known;  // queues and ids
  for (int i = 0; i < count; ++i) {
    const v1::EnqueueRequest& next = request.follow_ups(i);
    storage::v1::EnqueueCommand* enqueue = complete->add_follow_ups();
    if (Refusal refusal = FillEnqueue(next, settings, now, enqueue)) return InFollowUp(*std::move(refusal), i);
    storage::v1::TaskToAdd* task = enqueue->mutable_tasks(0);
    if (next.task().task_id().empty()) task->set_task_id(IdAfter(request.lease(), i));
    // A retry finds the lease over, so whatever adds the task is a new call.
    task->set_request(next.task().task_id().empty() ? 0 : std::max<uint32_t>(enqueue->call(), 1));
    if (!known.emplace(enqueue->queue(), task->task_id()).second) {
      return InFollowUp(BadField("task.task_id", "TASK_ID_TWICE", "must differ from those of the tasks before it"), i);
    }
    plan->task_ids.push_back(task->task_id());
  }
  plan->command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanPart(const v1::SettlePart& part, const std::string& queue, const ApiSettings& settings,
                 CompletionPlan* plan) {
  const auto plan_as = [&]<typename Request>(const Request& request) -> Refusal {
    if (!request.queue().empty() && request.queue() != queue) {
      return BadField("queue", "QUEUE_OF_ANOTHER_CALL", "must be empty in a part, or the queue of the call");
    }
    if constexpr (std::is_same_v<Request, v1::CompleteAndEnqueueRequest>) {
      return FillCompletion(request, queue, settings, plan);
    } else {
      return PlanUpdate(request, settings, {.queue = queue}, &plan->command);
    }
  };
  switch (part.verdict_case()) {
    case v1::SettlePart::kAck:
      return plan_as(part.ack());
    case v1::SettlePart::kNack:
      return plan_as(part.nack());
    case v1::SettlePart::kExtend:
      return plan_as(part.extend());
    case v1::SettlePart::kComplete:
      return plan_as(part.complete());
    case v1::SettlePart::VERDICT_NOT_SET:
      break;
  }
  return BadField("parts", "PART_EMPTY", "must each have ack, nack, extend or complete");
}

// Together, the parts can be as large as one call.
Refusal CheckSettleSize(const v1::SettleRequest& request, const ApiSettings& settings) {
  size_t bytes = request.ByteSizeLong();
  int leases = 0;
  int follow_ups = 0;
  for (const v1::SettlePart& part : request.parts()) {
    for (const auto* some : {&part.ack().leases(), &part.nack().leases(), &part.extend().leases()}) {
      leases += some->size();
      for (const v1::LeaseRef& lease : *some) bytes -= CutBytes(lease);
    }
    bytes -= CutBytes(part.complete().lease()) + CutBytes(part.nack().reason()) +
             CutBytes(part.nack().stack_trace(), kStackTraceBytesMax);
    leases += part.has_complete() ? 1 : 0;
    follow_ups += part.complete().follow_ups_size();
  }
  const int parts = request.parts_size();
  if (parts == 0 || std::max(parts, leases) > kLeasesPerRequestMax || follow_ups > kFollowUpsMax) {
    return BadField(
        "parts", "PARTS_OUT_OF_RANGE",
        absl::StrCat("must be 1-1,000, with up to 1,000 leases and 1,000 follow-up tasks in all; there are ", parts,
                     ", with ", leases, " and ", follow_ups));
  }
  return CheckRequestBytes(bytes, settings);
}

}  // namespace

Refusal PlanDequeue(const v1::DequeueRequest& request, const ApiSettings& settings, DequeuePlan* plan) {
  if (Refusal refusal = CheckRequestBytes(request.ByteSizeLong(), settings)) return refusal;
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (request.max_tasks() > kDequeueTasksMax) {
    return BadField("max_tasks", "MAX_TASKS_OUT_OF_RANGE", "must be 1-1,000; 0 means 1");
  }
  if (request.prefetch() > std::max<uint32_t>(1, request.max_tasks())) {
    return BadField("prefetch", "PREFETCH_OUT_OF_RANGE", "is a part of max_tasks, so it can't be greater");
  }
  if (Refusal refusal = ReadWait(request.wait(), &plan->wait)) return refusal;
  if (Refusal refusal = SetLeaseDuration(request, settings, &plan->lease)) return refusal;
  if (Refusal r = CheckName(request.worker_id(), kWorkerIdBytesMax, "worker_id", "WORKER_ID_INVALID")) return r;
  if (Refusal r = CheckRequestId(request.request_id())) return r;
  plan->lease.set_queue(QueueOrDefault(request.queue()));
  plan->lease.set_max_tasks(std::max<uint32_t>(1, request.max_tasks()));
  plan->lease.set_prefetch(request.prefetch());
  plan->lease.set_max_bytes(LeaseBytesMax(plan->lease.max_tasks()));
  plan->lease.set_worker_id(request.worker_id());
  plan->lease.set_request_id(request.request_id());
  return std::nullopt;
}

uint64_t LeaseBytesMax(uint32_t tasks_max) { return kAnswerBytesMax - tasks_max * kLeasedTaskFrameBytes; }

std::string ProblemWithResult(const v1::LeaseRef& lease) {
  if (lease.result().size() <= kResultBytesMax) return "";
  return absl::StrCat("the result was too large to keep: it has ", lease.result().size(), " bytes, and the limit is ",
                      kResultBytesMax);
}

Refusal PlanAck(const v1::AckRequest& request, const ApiSettings& settings, std::string* command) {
  return PlanUpdate(request, settings, {.queue = request.queue()}, command);
}

Refusal CopyLease(const std::string& queue, const v1::LeaseRef& lease, storage::v1::AckCommand* command) {
  if (Refusal refusal = CheckQueue(queue)) return refusal;
  if (!IsTaskId(lease.task_id())) return BadTaskId("lease.task_id");
  command->set_queue(QueueOrDefault(queue));
  storage::v1::Lease* done = command->add_leases();
  done->set_task_id(lease.task_id());
  done->set_token(lease.lease_token());
  CopyResult(lease, done);
  return std::nullopt;
}

Refusal PlanAckByWorker(const std::string& task_id, const std::string& worker_id, std::string* command) {
  if (!IsTaskId(task_id)) return BadTaskId("task_id");
  storage::v1::Command made;
  made.mutable_ack()->set_queue(std::string(kDefaultQueue));
  storage::v1::Lease* lease = made.mutable_ack()->add_leases();
  lease->set_task_id(task_id);
  lease->set_worker_id(worker_id);
  *command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanNack(const v1::NackRequest& request, const ApiSettings& settings, std::string* command) {
  return PlanUpdate(request, settings, {.queue = request.queue()}, command);
}

Refusal PlanExtend(const v1::ExtendLeaseRequest& request, const ApiSettings& settings, std::string* command) {
  return PlanUpdate(request, settings, {.queue = request.queue()}, command);
}

Refusal PlanStreamUpdate(const v1::ConsumeRequest& message, const ApiSettings& settings, std::string* command) {
  const auto plan = [&](const auto& update) {
    return PlanUpdate(update, settings, {.queue = update.queue(), .bad = BadLeases::kFailAlone}, command);
  };
  if (message.has_ack()) return plan(message.ack());
  if (message.has_nack()) return plan(message.nack());
  return plan(message.extend());
}

Refusal PlanCompletion(const v1::CompleteAndEnqueueRequest& request, const ApiSettings& settings,
                       CompletionPlan* plan) {
  return FillCompletion(request, request.queue(), settings, plan);
}

Refusal PlanSettle(const v1::SettleRequest& request, const ApiSettings& settings, SettlePlan* plan) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (Refusal refusal = CheckSettleSize(request, settings)) return refusal;
  const std::string queue(QueueOrDefault(request.queue()));
  plan->reserve(static_cast<size_t>(request.parts_size()));
  for (const v1::SettlePart& part : request.parts()) {
    PartPlan& made = plan->emplace_back();
    made.refusal = PlanPart(part, queue, settings, &made.planned);
  }
  return std::nullopt;
}

Refusal ReadWait(const google::protobuf::Duration& asked, absl::Duration* wait) {
  const std::optional<absl::Duration> duration = ToDuration(asked);
  if (!duration || *duration < absl::ZeroDuration() || *duration > kWaitMax) {
    return BadField("wait", "WAIT_OUT_OF_RANGE", "must be from 0 to 60s");
  }
  *wait = *duration;
  return std::nullopt;
}

Refusal PlanWait(const v1::WaitTaskRequest& request, const ApiSettings&, absl::Duration* wait) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (!IsTaskId(request.task_id())) return BadTaskId("task_id");
  return ReadWait(request.wait(), wait);
}

}  // namespace fila::api
