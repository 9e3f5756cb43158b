#include "server/frontend/shared/requests/enqueue_plan.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/time/first_delay.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/consensus/crc32c.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/option_plan.h"

namespace fila::api {
namespace {

// A task's position in its request. Used to name its fields in errors.
struct TaskPlace {
  int position = -1;  // -1: the request has one task
  bool names_queue = false;

  std::string Name() const { return position < 0 ? "task" : absl::StrCat("tasks[", position, "]"); }
  std::string Field(const char* name) const { return absl::StrCat(Name(), ".", name); }
};

Refusal CheckHeaders(const v1::NewTask& task, TaskPlace place) {
  if (task.headers().size() > kHeadersMax) {
    return BadField(place.Field("headers"), "HEADERS_TOO_MANY", "must be at most 64");
  }
  size_t bytes = 0;
  for (const auto& [name, value] : task.headers()) bytes += name.size() + value.size();
  if (bytes <= kHeaderBytesMax) return std::nullopt;
  return BadField(place.Field("headers"), "HEADERS_TOO_LARGE",
                  "must have at most 16384 bytes together, names and values");
}

// Sorts headers by name, so that equal headers give equal bytes.
void CopyHeaders(const v1::NewTask& task, storage::v1::TaskToAdd* out) {
  if (task.headers().empty()) return;
  std::vector<std::pair<std::string_view, std::string_view>> sorted(task.headers().begin(), task.headers().end());
  std::sort(sorted.begin(), sorted.end());
  for (const auto& [name, value] : sorted) {
    storage::v1::Header* header = out->add_headers();
    header->set_name(name.data(), name.size());
    header->set_value(value.data(), value.size());
  }
}

// The command has a delay, because cluster time can be far from the wall clock.
Refusal CopyDeliverAt(const v1::NewTask& task, TaskPlace place, absl::Time now, storage::v1::TaskToAdd* out) {
  constexpr int64_t kFirstSecond = -62'135'596'800;  // the year 1, from google/protobuf/timestamp.proto
  const int64_t seconds = task.deliver_at().seconds();
  const int32_t nanos = task.deliver_at().nanos();
  const absl::Time at = absl::FromUnixSeconds(seconds) + absl::Nanoseconds(nanos);
  if (seconds < kFirstSecond || nanos < 0 || nanos >= 1'000'000'000 || at > now + kDelayMax) {
    return BadField(place.Field("deliver_at"), "DELIVER_AT_OUT_OF_RANGE",
                    "must be a valid time, at most 366 days from now");
  }
  out->set_delay_us(std::max<int64_t>(0, absl::ToInt64Microseconds(at - now)));
  return std::nullopt;
}

Refusal CheckTtl(const storage::v1::TaskToAdd& task, TaskPlace place) {
  const int64_t due_us = FirstDelayUs(task.delay_us(), task.max_delay_us());
  if (task.ttl_us() == 0 || task.ttl_us() > due_us) return std::nullopt;
  return BadField(
      place.Field("ttl"), "EXPIRES_BEFORE_DUE",
      "must be longer than the delay: it counts from the enqueue, so the task would expire before it is due");
}

// Leaves CheckTtl to its callers.
Refusal CopyTask(const v1::NewTask& task, TaskPlace place, const ApiSettings& settings, absl::Time now,
                 storage::v1::TaskToAdd* out) {
  if (!task.queue().empty() && !place.names_queue) {
    return BadField(place.Field("queue"), "TASK_QUEUE_NOT_ALLOWED", "is only for a batch whose own queue is \"-\"");
  }
  if (!task.task_id().empty() && !IsTaskId(task.task_id())) return BadTaskId(place.Field("task_id"));
  if (task.payload().size() > settings.max_payload_bytes) {
    return BadField(place.Field("payload"), "PAYLOAD_TOO_LARGE",
                    absl::StrCat("must have at most ", settings.max_payload_bytes, " bytes (--max_payload_bytes)"));
  }
  if (Refusal refusal = CheckHeaders(task, place)) return refusal;
  if (task.has_deliver_at()) {
    if (Refusal refusal = CopyDeliverAt(task, place, now + settings.own_clock_behind(), out)) return refusal;
  }
  if (Refusal refusal = PlanOptions(task, settings, out)) return InField(place.Name(), *std::move(refusal));
  // Naming the field costs an allocation, which a valid task is spared.
  if (CheckRequestId(task.request_id())) return CheckRequestId(task.request_id(), place.Field("request_id"));
  out->set_request(HashOfRequestId(task.request_id()));
  if (task.task_id().empty()) {
    MakeUuid(out->mutable_task_id());
  } else {
    out->set_task_id(task.task_id());
  }
  out->set_payload(task.payload());
  CopyHeaders(task, out);
  return std::nullopt;
}

// Reuses the memory of a command for the next one on the same thread, unless the command was large.
class CommandScratch {
 public:
  storage::v1::Command* Clean() {
    if (storage::v1::Command* used = command_.get(); used != nullptr && !used->has_enqueue_several() &&
                                                     used->enqueue().tasks_size() <= kTasksKept &&
                                                     bytes_ <= kBytesKept) {
      used->mutable_enqueue()->Clear();
    } else {
      command_ = std::make_unique<storage::v1::Command>();
    }
    return command_.get();
  }
  std::string Serialize() {
    std::string bytes = command_->SerializeAsString();
    bytes_ = bytes.size();
    return bytes;
  }

 private:
  static constexpr int kTasksKept = 16;
  static constexpr size_t kBytesKept = 64 << 10;

  std::unique_ptr<storage::v1::Command> command_;
  size_t bytes_ = 0;
};

Refusal CheckTaskCount(int count) {
  if (count == 0) return BadField("tasks", "TASKS_EMPTY", "must be 1-1,000 tasks; there are none");
  if (count > kTasksPerRequestMax) {
    return BadField("tasks", "TASKS_TOO_MANY", absl::StrCat("must be 1-1,000 tasks, not ", count, "; split them"));
  }
  return std::nullopt;
}

// Collects the valid tasks of a request for one queue.
class OneQueue {
 public:
  OneQueue(const std::string& queue, const ApiSettings& settings, const EnqueuePlan& plan, storage::v1::Command* made)
      : command_(made->mutable_enqueue()) {
    FillCommand(queue, settings, command_);
    command_->set_atomic(plan.atomicity == Atomicity::kAllOrNothing);
  }

  Refusal Add(const v1::NewTask& task, int position, const ApiSettings& settings, absl::Time now) {
    Refusal refusal = CopyTask(task, {.position = position}, settings, now, command_->add_tasks());
    if (!refusal) refusal = CheckTtl(*command_->tasks().rbegin(), {.position = position});
    if (refusal) command_->mutable_tasks()->RemoveLast();
    return refusal;
  }
  const std::string& last_id() const { return command_->tasks().rbegin()->task_id(); }

 private:
  storage::v1::EnqueueCommand* const command_;
};

// The same for tasks that name their own queues. Neighbours with the same queue share a part of the command.
class OwnQueues {
 public:
  OwnQueues(const EnqueuePlan& plan, storage::v1::Command* made)
      : check_(plan.check_own_queue), command_(made->mutable_enqueue_several()) {
    command_->set_atomic(plan.atomicity == Atomicity::kAllOrNothing);
  }

  Refusal Add(const v1::NewTask& task, int position, const ApiSettings& settings, absl::Time now) {
    const TaskPlace place{.position = position, .names_queue = true};
    const bool new_part = command_->parts().empty() || last_part().queue() != task.queue();
    if (new_part) {
      if (!IsQueueName(task.queue())) return BadOwnQueue(place.Field("queue"));
      if (Refusal refusal = check_(task.queue())) return refusal;
      FillCommand(task.queue(), settings, command_->add_parts());
    }
    Refusal refusal = CopyTask(task, place, settings, now, last_part().add_tasks());
    if (!refusal) refusal = CheckTtl(*last_part().tasks().rbegin(), place);
    if (!refusal && command_->atomic()) refusal = CheckRepeat(task, place);
    if (refusal) new_part ? command_->mutable_parts()->RemoveLast() : last_part().mutable_tasks()->RemoveLast();
    return refusal;
  }
  const std::string& last_id() const { return last_part().tasks().rbegin()->task_id(); }

 private:
  storage::v1::EnqueueCommand& last_part() const { return *command_->mutable_parts()->rbegin(); }

  // Before apply version 8, the task state compares only the tasks of one part with each other.
  Refusal CheckRepeat(const v1::NewTask& task, TaskPlace place) {
    const v1::NewTask& first = *known_.try_emplace({task.queue(), last_id()}, &task).first->second;
    const auto has_header = [&](const auto& header) {
      const auto same = first.headers().find(header.first);
      return same != first.headers().end() && same->second == header.second;
    };
    const bool same_headers = first.headers().size() == task.headers().size() &&
                              std::all_of(task.headers().begin(), task.headers().end(), has_header);
    if (same_headers && first.payload() == task.payload()) return std::nullopt;
    Error error = TaskIdConflict(last_id());
    error.metadata.emplace_back("field", place.Field("task_id"));
    return error;
  }

  const QueueCheck& check_;
  storage::v1::EnqueueSeveralCommand* const command_;
  std::map<std::pair<std::string, std::string>, const v1::NewTask*> known_;  // by queue and id
};

template <typename Request, typename Collector>
Refusal CollectTasks(const Request& request, const ApiSettings& settings, absl::Time now, TaskIds task_ids,
                     Collector collector, EnqueuePlan* plan) {
  for (int position = 0; position < request.tasks_size(); ++position) {
    if (Refusal refusal = collector.Add(request.tasks(position), position, settings, now)) {
      // Clients retry the request, and later tasks must not pass this one.
      if (refusal->code == grpc::StatusCode::UNAVAILABLE) {
        *plan = {};
        return refusal;
      }
      plan->refused.push_back({.position = static_cast<uint32_t>(position), .error = *std::move(refusal)});
      continue;
    }
    if (task_ids == TaskIds::kKeep) plan->task_ids.push_back(collector.last_id());
    plan->groups.Set(static_cast<size_t>(position) - plan->refused.size(), request.tasks(position).group());
  }
  return std::nullopt;
}

// Adds the valid tasks to the command, and lists the others in plan->refused.
template <typename Request>
Refusal PlanTasks(const Request& request, const ApiSettings& settings, absl::Time now, TaskIds task_ids,
                  EnqueuePlan* plan) {
  size_t bytes = request.ByteSizeLong();
  // A payload that is too large fails alone, however large it is.
  for (const v1::NewTask& task : request.tasks()) {
    if (task.payload().size() > settings.max_payload_bytes) bytes -= task.payload().size();
  }
  if (Refusal refusal = CheckRequestBytes(bytes, settings)) return refusal;
  const bool several = plan->check_own_queue != nullptr;
  if (Refusal refusal = several ? std::nullopt : CheckQueue(request.queue())) return refusal;
  if (Refusal refusal = CheckTaskCount(request.tasks_size())) return refusal;
  thread_local CommandScratch scratch;
  storage::v1::Command* made = scratch.Clean();
  const auto collect = [&](auto collector) {
    return CollectTasks(request, settings, now, task_ids, std::move(collector), plan);
  };
  Refusal refusal =
      several ? collect(OwnQueues(*plan, made)) : collect(OneQueue(request.queue(), settings, *plan, made));
  if (!refusal && std::ssize(plan->refused) < request.tasks_size()) plan->command = scratch.Serialize();
  return refusal;
}

}  // namespace

uint32_t HashOfRequestId(std::string_view request_id) {
  return request_id.empty() ? 0 : std::max<uint32_t>(Crc32c(request_id), 1);
}

void FillCommand(const std::string& queue, const ApiSettings& settings, storage::v1::EnqueueCommand* command) {
  command->set_queue(QueueOrDefault(queue));
  command->set_call(static_cast<uint32_t>(RandomNumber()));
  command->set_dedup_window_us(absl::ToInt64Microseconds(settings.dedup_window));
  command->set_max_attempts(settings.max_attempts);
}

Refusal FillEnqueue(const v1::EnqueueRequest& request, const ApiSettings& settings, absl::Time now,
                    storage::v1::EnqueueCommand* command) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (!request.has_task()) return BadField("task", "TASK_MISSING", "is missing");
  if (request.temporary_queue()) command->set_temporary(true);
  FillCommand(request.queue(), settings, command);
  return CopyTask(request.task(), {}, settings, now, command->add_tasks());
}

Refusal FillLaterEnqueue(const std::string& queue, const v1::NewTask& task, const ApiSettings& settings, absl::Time now,
                         storage::v1::EnqueueCommand* command) {
  if (!task.task_id().empty()) {
    return BadField("task.task_id", "TASK_ID_NOT_ALLOWED", "must be empty: the task gets its id when it is added");
  }
  if (!IsZero(task.deliver_at())) {
    return BadField("task.deliver_at", "DELIVER_AT_NOT_ALLOWED", "is not possible here; use \"delay\"");
  }
  if (!task.webhook_id().empty()) {
    return BadField("task.webhook_id", "WEBHOOK_ID_NOT_ALLOWED", "must be empty: the task gets one when it is added");
  }
  size_t bytes = task.payload().size();
  for (const auto& [name, value] : task.headers()) bytes += name.size() + value.size();
  if (bytes > kScheduledBytesMax)
    return BadField("task", "TASK_TOO_LARGE", "must have at most 64 KiB, with its headers");
  if (Refusal refusal = CheckQueue(queue)) return refusal;
  FillCommand(queue, settings, command);
  if (Refusal refusal = CopyTask(task, {}, settings, now, command->add_tasks())) return refusal;
  command->mutable_tasks(0)->clear_task_id();
  command->mutable_tasks(0)->clear_request();
  command->clear_call();
  return CheckTtl(command->tasks(0), {});
}

Refusal PlanEnqueue(const v1::EnqueueRequest& request, const ApiSettings& settings, absl::Time now, EnqueuePlan* plan) {
  if (Refusal refusal = CheckRequestBytes(request.ByteSizeLong(), settings)) return refusal;
  storage::v1::Command command;
  if (Refusal refusal = FillEnqueue(request, settings, now, command.mutable_enqueue())) return refusal;
  if (Refusal refusal = CheckTtl(command.enqueue().tasks(0), {})) return refusal;
  plan->command = command.SerializeAsString();
  plan->task_ids.push_back(std::move(*command.mutable_enqueue()->mutable_tasks(0)->mutable_task_id()));
  return std::nullopt;
}

Refusal PlanEnqueueBatch(const v1::EnqueueBatchRequest& request, const ApiSettings& settings, absl::Time now,
                         EnqueuePlan* plan) {
  if (request.atomic()) plan->atomicity = Atomicity::kAllOrNothing;
  if (Refusal refusal = PlanTasks(request, settings, now, TaskIds::kKeep, plan)) return refusal;
  if (request.atomic() && !plan->refused.empty()) return std::move(plan->refused.front().error);
  if (request.atomic() && request.queue() == kOwnQueues) {
    for (const v1::NewTask& task : request.tasks()) plan->queues.push_back(task.queue());
  }
  return std::nullopt;
}

Refusal PlanEnqueueMessage(const v1::EnqueueStreamRequest& request, const ApiSettings& settings, absl::Time now,
                           TaskIds task_ids, EnqueuePlan* plan) {
  return PlanTasks(request, settings, now, task_ids, plan);
}

}  // namespace fila::api
