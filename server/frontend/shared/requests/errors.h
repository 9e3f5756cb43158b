// The errors that clients get for a call or for one task of it: a code that shows what to do next, a reason for
// programs, and a sentence for people.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_ERRORS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_ERRORS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "google/rpc/status.pb.h"
#include "grpcpp/support/status_code_enum.h"
#include "server/common/features.h"
#include "server/common/tasks/call.h"

namespace grpc {
class Status;
}

namespace fila::api {

inline constexpr std::string_view kErrorDomain = "fila";
// Longer texts are shortened. An error travels in HTTP/2 headers, so it must stay below 4 KB with all its details.
inline constexpr size_t kErrorMessageBytesMax = 512;
inline constexpr size_t kErrorValueBytesMax = 256;
inline constexpr size_t kErrorMetadataMax = 6;

// A plain value.
struct Error {
  grpc::StatusCode code = grpc::StatusCode::INTERNAL;
  std::string_view reason;  // UPPER_SNAKE; a string literal
  std::string message;      // a sentence that says what to do
  std::vector<std::pair<std::string_view, std::string>> metadata = {};
  absl::Duration retry_after = absl::ZeroDuration();  // above 0: the client can retry after this time
  bool with_info = true;                              // false: only the metrics get the reason
};

// Why a request is refused; empty if it is not.
using Refusal = std::optional<Error>;

// `field` breaks `rule`, such as "must be 1-1,000 tasks". Clients see the rule.
Error BadField(std::string field, std::string_view reason, std::string rule);

// Says that the error's field is a part of `outer`.
Error InField(const std::string& outer, Error error);

// For a call that did not end with kDone.
Error FromCallEnd(CallEnd end);
Error FromNoData(NoData why);

// For a call that would have to wait, while `limit` others do. `what` names those.
Error TooManyWaiting(size_t limit, std::string_view what);

// A task with this id exists, but has another payload or other headers. `task_id` can be empty if the response already
// has it.
Error TaskIdConflict(std::string_view task_id);
// For a call without a request id that names a task which will not run.
enum class EndedAs { kCancelled, kDead };
Error TaskIdEnded(EndedAs state);

// Another task of an atomic batch was refused.
Error BatchAborted();

// The deadline is too near to send an answer in time. Nothing was done.
Error DeadlineTooShort();

// The call is meant for another cluster than `own`, which is empty while this node belongs to none. Nothing was done.
Error WrongCluster(const std::string& own);

// There is no queue with this name.
Error QueueNotFound(std::string_view queue);

// A queue with this name exists, but has other settings.
Error QueueDiffers(std::string_view queue);

// The queue has tasks, so it was not deleted.
Error QueueNotEmpty(std::string_view queue);

// The same for schedules.
Error ScheduleNotFound(std::string_view name);
Error ScheduleDiffers(std::string_view name);

// The same for sets.
Error SetNotFound(std::string_view name);
Error SetDiffers(std::string_view name);
Error SetHasOnlyCounts(std::string_view name);
Error SetFromOutbox(std::string_view name);
Error SetGone(std::string_view name);
// A task names a set that does not exist or has finished.
Error SetNotOpen();
// It names a set, and repeats a task that this set does not wait for.
Error TaskOutsideSet();
Error ParentNotOpen();
Error OtherParent(std::string_view name);

// The queue accepts no new tasks.
Error QueuePaused();
Error QueueFull();
// `group` is empty if the request does not name it.
Error GroupFull(std::string_view group);
// The same for a task that would not even fit into the empty queue.
Error TaskLargerThanQueue(uint64_t max_bytes);

// The queue has no such task, and remembers no finished one.
Error TaskNotFound(std::string_view queue, std::string_view task_id);
// The same for WaitTask, which never looks into a history.
Error TaskNotRemembered(std::string_view queue, std::string_view task_id);
// The same for a queue that has a history.
Error TaskNotFoundOrKept(std::string_view queue, std::string_view task_id);
// Its history has none to run again.
Error TaskNotKept(std::string_view queue, std::string_view task_id);

// No node of the cluster has this id.
Error NoSuchNode(uint32_t node_id);

// The leader can't reach the node. Nothing was done.
Error NodeNotReachable(uint32_t node_id);

// `node` does not have `feature` yet.
Error MemberTooOld(const Feature& feature, NodeId node);
// The cluster has not agreed on `feature`: a member has an older version, or has not reported its own.
Error VersionUnknown(const Feature& feature);

// Too many calls or readers are waiting. Nothing was done.
Error Overloaded(std::string message);

// A client that watches the node's events read too slowly, and missed this many.
Error WatcherTooSlow(uint64_t missed);

// The result does not match its command. This is a bug in Fila.
Error Unreadable();

// Counts errors by reason, since the process started. Thread-safe and lock-free.
class ErrorCounts {
 public:
  // More than there are reasons. If there were more, the rest would be counted as kOther.
  static constexpr size_t kReasonsMax = 128;
  static constexpr std::string_view kOther = "OTHER";

  // `reason` must be a string literal.
  void Count(std::string_view reason);
  // Returns the counts in the order in which the reasons first occurred.
  std::vector<std::pair<std::string, uint64_t>> Read() const;

 private:
  struct Slot {
    std::atomic<const char*> reason{nullptr};  // null: this slot and all after it are free
    std::atomic<uint64_t> count{0};
  };
  std::array<Slot, kReasonsMax> slots_;
  std::atomic<uint64_t> other_{0};
};

// The errors that this process has sent to clients. ToRpcStatus and ToGrpcStatus count theirs; code that sends an Error
// in another way must call Count. Global, because plain functions create errors in many places, and a process is one
// node.
ErrorCounts& SentErrors();

// Adds ErrorInfo and, if a retry helps, RetryInfo as details. Counts it in SentErrors().
google::rpc::Status ToRpcStatus(const Error& error);

// The same for a whole call. gRPC sends the details in the trailer grpc-status-details-bin.
grpc::Status ToGrpcStatus(const Error& error);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_ERRORS_H_
