#include "server/frontend/shared/requests/errors.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "common/proto/proto_time.h"
#include "common/text/quoted.h"
#include "google/rpc/error_details.pb.h"
#include "grpcpp/support/status.h"

namespace fila::api {
namespace {

using grpc::StatusCode;

// Shortens text to `bytes_max` bytes, without splitting a character: protobuf strings must be UTF-8.
std::string Cut(std::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max) return std::string(text);
  size_t end = bytes_max - 3;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;
  return std::string(text.substr(0, end)) + "...";
}

Error MissingTask(std::string_view queue, std::string_view task_id, std::string message) {
  Error error{.code = StatusCode::NOT_FOUND, .reason = "TASK_NOT_FOUND", .message = std::move(message)};
  error.metadata.emplace_back("queue", queue);
  error.metadata.emplace_back("task_id", task_id);
  return error;
}

}  // namespace

Error BadField(std::string field, std::string_view reason, std::string rule) {
  Error error{.code = StatusCode::INVALID_ARGUMENT, .reason = reason, .message = absl::StrCat(field, ": ", rule)};
  error.metadata.emplace_back("field", std::move(field));
  error.metadata.emplace_back("range", std::move(rule));
  return error;
}

Error InField(const std::string& outer, Error error) {
  if (error.code != StatusCode::INVALID_ARGUMENT) return error;  // names no field
  error.message = absl::StrCat(outer, ".", error.message);
  for (auto& [name, value] : error.metadata) {
    if (name == "field") value = absl::StrCat(outer, ".", value);
  }
  return error;
}

Error FromCallEnd(CallEnd end) {
  switch (end) {
    case CallEnd::kNoLeader:
      return {
          .code = StatusCode::UNAVAILABLE,
          .reason = "NO_LEADER",
          .message =
              "No leader was found in time; nothing was done. This node must be connected to a majority of the nodes: "
              "retry with another node, or see `fila status`.",
          .retry_after = absl::Milliseconds(200)};
    case CallEnd::kOverloaded:
      return Overloaded("The cluster is overloaded; nothing was done. Retry a little later.");
    case CallEnd::kDiskLow:
      return {.code = StatusCode::RESOURCE_EXHAUSTED,
              .reason = "DISK_LOW",
              .message =
                  "Too many nodes are low on disk space (min_free_disk); nothing was done. "
                  "Let workers empty the queues, free disk space or lower min_free_disk, then retry.",
              .retry_after = absl::Seconds(10)};
    case CallEnd::kStopping:
      return {.code = StatusCode::UNAVAILABLE,
              .reason = "NODE_STOPPING",
              .message = "This node is stopping; nothing was done. Retry with another node.",
              .retry_after = absl::Milliseconds(100)};
    case CallEnd::kNoSuchNode:
      return {.code = StatusCode::NOT_FOUND,
              .reason = "NO_SUCH_NODE",
              .message = "No node has this id; nothing was done. `fila status` shows all nodes."};
    case CallEnd::kNotReady:
      return {.code = StatusCode::FAILED_PRECONDITION,
              .reason = "NODE_NOT_READY",
              .message =
                  "The node can't lead now: it is down, catching up, or did not take over in time. The leader has not "
                  "changed. `fila status` shows how far behind it is.",
              .retry_after = absl::Seconds(1)};
    case CallEnd::kRestoring:
      return {.code = StatusCode::UNAVAILABLE,
              .reason = "RESTORING",
              .message =
                  "The cluster is being restored from a snapshot. Retry a little later. If this does not end, start "
                  "all nodes with --restore and the same file again.",
              .retry_after = absl::Seconds(1)};
    case CallEnd::kUnknown:
      return {.code = StatusCode::DEADLINE_EXCEEDED,
              .reason = "OUTCOME_UNKNOWN",
              .message =
                  "No majority confirmed the call in time, so it may or may not have taken effect. Repeat it "
                  "with the same task_id, request_id or lease_token."};
    case CallEnd::kLeaderLost:
      // Like a broken connection. To clients, UNAVAILABLE with an ErrorInfo means that nothing was done.
      return {.code = StatusCode::UNAVAILABLE,
              .reason = FromCallEnd(CallEnd::kUnknown).reason,
              .message =
                  "This node has lost its leader, so the call may or may not have taken effect. Repeat it with the "
                  "same task_id, request_id or lease_token.",
              .with_info = false};
    case CallEnd::kSetAside:
      return {.code = StatusCode::UNAVAILABLE,
              .reason = "SET_ASIDE",
              .message =
                  "This node is set aside, because its data has another history than its cluster's; nothing was done. "
                  "Retry with another node. `fila status` says how to repair this one.",
              .retry_after = absl::Milliseconds(200)};
    case CallEnd::kOldRules:
      return {.code = StatusCode::UNAVAILABLE,
              .reason = "NO_LEADER",
              .message =
                  "The leader has version 0.6.0, and follows older rules until it has heard every node; nothing was "
                  "done. Start the missing node, or make this one the leader with `fila cluster transfer`.",
              .retry_after = absl::Seconds(1)};
    case CallEnd::kDone:
      break;
  }
  FILA_INVARIANT(false, "a successful call has no error");
}

Error FromNoData(NoData why) {
  if (why == NoData::kRestoring) return FromCallEnd(CallEnd::kRestoring);
  Error error = FromCallEnd(CallEnd::kNoLeader);
  error.message = "This node has no data yet: it must first catch up with a leader. Retry later, or with another node.";
  return error;
}

Error TooManyWaiting(size_t limit, std::string_view what) {
  Error error = Overloaded("");
  error.message = absl::StrCat("This call can't wait, because the node has reached its limit of ", limit, " ",
                               std::string(what), ". Retry a little later, or with another node.");
  error.retry_after = absl::Seconds(1);
  return error;
}

Error TaskIdEnded(EndedAs state) {
  const bool dead = state == EndedAs::kDead;
  return {.code = StatusCode::ALREADY_EXISTS,
          .reason = "TASK_ID_ENDED",
          .message = absl::StrCat(
              "The task with this task_id ", dead ? "is a dead letter" : "was cancelled, purged or dropped",
              ", and will not run; nothing was added. To run it again, send a new request_id with the "
              "task, or use a new task_id."),
          .metadata = {{"state", dead ? "dead" : "cancelled"}}};
}

Error TaskIdConflict(std::string_view task_id) {
  Error error{.code = StatusCode::ALREADY_EXISTS,
              .reason = "TASK_ID_CONFLICT",
              .message =
                  "A task with this task_id exists, but with another payload or other headers. Use a new task_id, or "
                  "leave it empty to get one."};
  if (!task_id.empty()) error.metadata.emplace_back("task_id", task_id);
  return error;
}

Error BatchAborted() {
  return {.code = StatusCode::ABORTED,
          .reason = "BATCH_ABORTED",
          .message = "Another task of the atomic batch was refused, so this one was not added."};
}

Error DeadlineTooShort() {
  return {.code = StatusCode::DEADLINE_EXCEEDED,
          .reason = "DEADLINE_TOO_SHORT",
          .message = "The call's deadline was less than 20 ms away; nothing was done. Allow more time."};
}

Error WrongCluster(const std::string& own) {
  Error error{.code = StatusCode::UNAVAILABLE,
              .reason = "WRONG_CLUSTER",
              .message = absl::StrCat("This node belongs to ", own.empty() ? "no cluster yet" : "cluster " + own,
                                      ", not to the one in fila-cluster; nothing was done. Use another address.")};
  error.metadata.emplace_back("cluster_id", own);
  return error;
}

Error QueueNotFound(std::string_view queue) {
  Error error{.code = StatusCode::NOT_FOUND,
              .reason = "QUEUE_NOT_FOUND",
              .message = absl::StrCat("There is no queue \"", absl::string_view(queue.data(), queue.size()),
                                      "\". `fila queue list` shows all queues.")};
  error.metadata.emplace_back("queue", queue);
  return error;
}

Error ScheduleNotFound(std::string_view name) {
  Error error{.code = StatusCode::NOT_FOUND,
              .reason = "SCHEDULE_NOT_FOUND",
              .message = absl::StrCat("There is no schedule \"", absl::string_view(name.data(), name.size()),
                                      "\". `fila schedule list` shows all schedules.")};
  error.metadata.emplace_back("schedule", name);
  return error;
}

Error ScheduleDiffers(std::string_view name) {
  Error error{.code = StatusCode::ALREADY_EXISTS,
              .reason = "SCHEDULE_DIFFERS",
              .message =
                  "Another schedule has this name. `fila schedule list` shows it, and `fila schedule create --replace` "
                  "replaces it."};
  error.metadata.emplace_back("schedule", name);
  return error;
}

Error SetNotFound(std::string_view name) {
  return {.code = StatusCode::NOT_FOUND,
          .reason = "SET_NOT_FOUND",
          .message = absl::StrCat("There is no set ", Quoted({name.data(), name.size()}),
                                  ". A set is forgotten 10 minutes after its follow-up task has ended, or when it is "
                                  "abandoned."),
          .metadata = {{"set", std::string(name)}}};
}

Error SetDiffers(std::string_view name) {
  return {.code = StatusCode::ALREADY_EXISTS,
          .reason = "SET_DIFFERS",
          .message = "A set with this name exists, but with another follow-up task or other options. Use another name.",
          .metadata = {{"set", std::string(name)}}};
}

Error SetHasOnlyCounts(std::string_view name) {
  return {.code = StatusCode::FAILED_PRECONDITION,
          .reason = "SET_HAS_ONLY_COUNTS",
          .message = "This set was opened before the upgrade to 0.7.0, so it has counts, but no list of its members.",
          .metadata = {{"set", std::string(name)}}};
}

Error SetFromOutbox(std::string_view name) {
  return {.code = StatusCode::FAILED_PRECONDITION,
          .reason = "SET_FROM_OUTBOX",
          .message =
              "This set was opened through an outbox, and members may still be in that table. Close it with a row "
              "there too, or use `force`.",
          .metadata = {{"set", std::string(name)}}};
}

Error SetGone(std::string_view name) {
  return {
      .code = StatusCode::ALREADY_EXISTS,
      .reason = "SET_GONE",
      .message = absl::StrCat("This set was deleted or abandoned before its close, so a new one would lack its ",
                              "earlier members. Delete the refused rows, and write the whole batch again. Give it ",
                              "another name, or free this one with `fila set delete --force ", std::string(name), "`."),
      .metadata = {{"set", std::string(name)}}};
}

Error SetNotOpen() {
  return {
      .code = StatusCode::FAILED_PRECONDITION,
      .reason = "SET_NOT_OPEN",
      .message =
          "The task's set does not exist or has finished, so the task was not added. `fila set list` shows all sets."};
}

Error TaskOutsideSet() {
  return {.code = StatusCode::ALREADY_EXISTS,
          .reason = "TASK_OUTSIDE_SET",
          .message =
              "An unfinished task has this task_id, but is not a member of this set, so the set would not wait "
              "for it. Use another task_id, such as one with the set's name in it."};
}

Error ParentNotOpen() {
  Error error = SetNotOpen();
  error.message =
      "The parent set does not exist or has finished, so no set was opened. `fila set list` shows all sets.";
  return error;
}

Error OtherParent(std::string_view name) {
  Error error = SetDiffers(name);
  error.message =
      "This set exists inside an earlier set with the parent's name, so today's parent would not wait for it. Delete "
      "this set and open it again, or use another name.";
  return error;
}

Error QueueDiffers(std::string_view queue) {
  Error error{.code = StatusCode::ALREADY_EXISTS,
              .reason = "QUEUE_DIFFERS",
              .message =
                  "A queue with this name exists, but with other settings. `fila queue stats` shows them, and `fila "
                  "queue update` changes them."};
  error.metadata.emplace_back("queue", queue);
  return error;
}

Error QueueNotEmpty(std::string_view queue) {
  Error error{.code = StatusCode::FAILED_PRECONDITION,
              .reason = "QUEUE_NOT_EMPTY",
              .message = "The queue has tasks, so it was not deleted. To delete them too, set `force` (--force)."};
  error.metadata.emplace_back("queue", queue);
  return error;
}

Error QueuePaused() {
  return {
      .code = StatusCode::FAILED_PRECONDITION,
      .reason = "QUEUE_PAUSED",
      .message = "The queue is paused and accepts no new tasks; nothing was done. `fila queue resume` ends the pause."};
}

Error QueueFull() {
  return {
      .code = StatusCode::RESOURCE_EXHAUSTED,
      .reason = "QUEUE_FULL",
      .message =
          "The queue is full (max_tasks or max_bytes), so the task was not added. Retry when tasks have ended. `fila "
          "queue stats` shows how many there are.",
      .retry_after = absl::Milliseconds(500)};
}

// It has the same reason, because callers should do the same. The metadata shows that other groups have room.
Error GroupFull(std::string_view group) {
  Error error = QueueFull();
  error.message = absl::StrCat(
      group.empty() ? "The task's group" : "The group " + Quoted({group.data(), group.size()}),
      " is full (max_tasks_per_group, or its own max_tasks), so the task was not added. Retry when some of its tasks "
      "have ended, or raise its limit with `fila group update QUEUE GROUP --max-tasks N`.");
  error.metadata.emplace_back("group", group);
  return error;
}

// Clients still retry it, because the limit can be raised.
Error TaskLargerThanQueue(uint64_t max_bytes) {
  Error error = QueueFull();
  error.message = absl::StrCat("The task alone is larger than the queue's max_bytes (", max_bytes,
                               "), so it was not added. Make it smaller, or raise the limit.");
  error.metadata.emplace_back("exceeded_max_bytes", absl::StrCat(max_bytes));
  return error;
}

Error TaskNotRemembered(std::string_view queue, std::string_view task_id) {
  return MissingTask(
      queue, task_id,
      absl::StrCat("The queue ", Quoted({queue.data(), queue.size()}),
                   " has no task with this task_id. The task may have ended before the dedup window. If the "
                   "queue keeps ended tasks (--keep-done), waiting for those needs the permission `status`."));
}

Error TaskNotFoundOrKept(std::string_view queue, std::string_view task_id) {
  return MissingTask(
      queue, task_id,
      absl::StrCat("The queue ", Quoted({queue.data(), queue.size()}),
                   " has no such task. The task may have ended before its history begins, or been erased."));
}

Error TaskNotKept(std::string_view queue, std::string_view task_id) {
  Error error =
      MissingTask(queue, task_id,
                  absl::StrCat("The history of the queue ", Quoted({queue.data(), queue.size()}),
                               " has no such task with its payload. It has only tasks that ended while the queue had "
                               "keep_done. For a dead letter, use `fila dlq redrive`."));
  error.reason = "TASK_NOT_KEPT";
  return error;
}

Error TaskNotFound(std::string_view queue, std::string_view task_id) {
  return MissingTask(
      queue, task_id,
      absl::StrCat("The queue ", Quoted({queue.data(), queue.size()}),
                   " has no task with this task_id. The task may have ended: a queue forgets it after its "
                   "dedup window, unless it keeps ended tasks, as after: fila queue update ",
                   absl::string_view(queue.data(), queue.size()), " --keep-done 7d"));
}

Error NoSuchNode(uint32_t node_id) {
  Error error{.code = StatusCode::NOT_FOUND,
              .reason = "NO_SUCH_NODE",
              .message = "No node has this id. `fila status` shows all nodes."};
  error.metadata.emplace_back("node_id", absl::StrCat(node_id));
  return error;
}

Error MemberTooOld(const Feature& feature, NodeId node) {
  Error error{.code = StatusCode::FAILED_PRECONDITION,
              .reason = "UPGRADE_NEEDED",
              .message = absl::StrCat(std::string(feature.name), " need version ", std::string(feature.since),
                                      " on all nodes, but node ", ToInt(node),
                                      " has an older one; nothing was done. Upgrade that node, then retry.")};
  error.metadata.emplace_back("node_id", absl::StrCat(ToInt(node)));
  error.metadata.emplace_back("version", feature.since);
  return error;
}

Error VersionUnknown(const Feature& feature) {
  return {
      .code = StatusCode::FAILED_PRECONDITION,
      .reason = "UPGRADE_NEEDED",
      .message = absl::StrCat(std::string(feature.name), " need version ", std::string(feature.since),
                              " on all nodes, but one has an older version or has not reported its own; nothing was "
                              "done. `fila status` shows which. Start or upgrade that node, then retry."),
      .metadata = {{"version", std::string(feature.since)}}};
}

Error NodeNotReachable(uint32_t node_id) {
  Error error{.code = StatusCode::FAILED_PRECONDITION,
              .reason = "NODE_NOT_REACHABLE",
              .message =
                  "The leader can't reach this node; nothing was done. Start the node, "
                  "wait until `fila status` shows it as reachable, then retry."};
  error.metadata.emplace_back("node_id", absl::StrCat(node_id));
  return error;
}

Error WatcherTooSlow(uint64_t missed) {
  Error error{.code = StatusCode::RESOURCE_EXHAUSTED,
              .reason = "WATCHER_TOO_SLOW",
              .message = absl::StrCat("The caller read too slowly, and ", missed,
                                      " events were missed. Call again, perhaps with logged_only."),
              .retry_after = absl::Milliseconds(100)};
  error.metadata.emplace_back("missed", absl::StrCat(missed));
  return error;
}

Error Overloaded(std::string message) {
  return {.code = StatusCode::RESOURCE_EXHAUSTED,
          .reason = "OVERLOADED",
          .message = std::move(message),
          .retry_after = absl::Milliseconds(100)};
}

Error Unreadable() {
  return {.code = StatusCode::INTERNAL,
          .reason = "COMMAND_UNREADABLE",
          .message = "This is a bug in Fila: a node could not read its own command. Please report it."};
}

// Reasons are string literals, so data() ends with a zero byte.
void ErrorCounts::Count(std::string_view reason) {
  for (Slot& slot : slots_) {
    const char* there = slot.reason.load(std::memory_order_acquire);
    if (there == nullptr && slot.reason.compare_exchange_strong(there, reason.data())) there = reason.data();
    if (reason != there) continue;
    slot.count.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  other_.fetch_add(1, std::memory_order_relaxed);
}

std::vector<std::pair<std::string, uint64_t>> ErrorCounts::Read() const {
  std::vector<std::pair<std::string, uint64_t>> counts;
  for (const Slot& slot : slots_) {
    const char* reason = slot.reason.load(std::memory_order_acquire);
    if (reason == nullptr) break;
    counts.emplace_back(reason, slot.count.load(std::memory_order_relaxed));
  }
  if (const uint64_t other = other_.load(std::memory_order_relaxed); other != 0) counts.emplace_back(kOther, other);
  return counts;
}

ErrorCounts& SentErrors() {
  static ErrorCounts counts;
  return counts;
}

google::rpc::Status ToRpcStatus(const Error& error) {
  SentErrors().Count(error.reason);
  google::rpc::Status status;
  status.set_code(static_cast<int32_t>(error.code));
  status.set_message(Cut(error.message, kErrorMessageBytesMax));
  if (!error.with_info) return status;
  google::rpc::ErrorInfo info;
  info.set_domain(std::string(kErrorDomain));
  info.set_reason(std::string(error.reason));
  const size_t metadata_count = std::min(error.metadata.size(), kErrorMetadataMax);
  for (size_t i = 0; i < metadata_count; ++i) {
    const auto& [name, value] = error.metadata[i];
    (*info.mutable_metadata())[std::string(name)] = Cut(value, kErrorValueBytesMax);
  }
  std::ignore = status.add_details()->PackFrom(info);
  if (error.retry_after > absl::ZeroDuration()) {
    google::rpc::RetryInfo retry;
    *retry.mutable_retry_delay() = ToProto(error.retry_after);
    std::ignore = status.add_details()->PackFrom(retry);
  }
  return status;
}

grpc::Status ToGrpcStatus(const Error& error) {
  const google::rpc::Status status = ToRpcStatus(error);
  return grpc::Status(error.code, status.message(), status.SerializeAsString());
}

}  // namespace fila::api
