// The options, results and errors of a client. fila/client.h includes this.
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_TYPES_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_TYPES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/v1/queue.pb.h"
#include "security.h"

namespace fila::client {

inline constexpr size_t kResultBytesMax = size_t{64} << 10;     // of one task (queue.proto)
inline constexpr size_t kCheckpointBytesMax = size_t{4} << 10;  // the same

// Whether a failed call may have taken effect. False for success, and for failures that did nothing.
bool OutcomeUnknown(const absl::Status& status);

// Why a call failed, for programs: a reason of docs/reference/errors.md, such as "QUEUE_FULL". Empty if there is none.
std::string ReasonOf(const absl::Status& status);

// Whether a call failed because nothing listens at a server's address, or its host name is unknown.
bool NobodyAnswers(const absl::Status& status);

// Which node the client calls.
enum class Via {
  kLeader,   // the leader, if the client can find and reach it
  kServers,  // the first of Options::servers that answers, leader or not, as a plain gRPC client would
};

struct Options {
  // host:port; list all nodes, in case one is down. Empty: use the environment, which is FILA_SERVERS (otherwise the
  // nodes of run-local.sh) and, unless you set `security`, the variables of Security::FromEnvironment.
  std::vector<std::string> servers = {};
  absl::Duration timeout = absl::Seconds(30);  // for each call, retries included
  // Time to reach a known leader. After that, calls go to another node, which forwards them.
  absl::Duration leader_patience = absl::Milliseconds(500);
  Via via = Via::kLeader;
  std::shared_ptr<const Security> security = nullptr;  // null: no TLS and no token
  size_t outstanding_calls_max = 10'000;               // unanswered enqueues; see Enqueue and EnqueueAsync
  size_t outstanding_bytes_max = size_t{64} << 20;     // the same limit in bytes, with ids and headers
  // Unanswered messages of batched enqueues. 0: four, and up to 64 small ones if answers take long.
  size_t messages_in_flight_max = 0;
  // Called when calls have been waiting for a node for a second, once per wait, with a reason for people. Runs on a
  // thread of the library; the rules for callbacks apply. Null: the reason goes to `log`.
  std::function<void(const std::string&)> on_wait = nullptr;
  // Gets a line for people when tasks fail or are dropped unnoticed, and, once for each reason, when a node warns that
  // a task will not run as asked. Without `on_wait`, also when calls wait for a node, or single tasks for a full queue.
  // The rules for callbacks apply. Null: the lines go to stderr.
  std::function<void(const std::string&)> log = nullptr;
};

// Returns OK for "host:port" and "[IPv6]:port", otherwise INVALID_ARGUMENT with a message for people.
absl::Status CheckAddress(std::string_view address);

// The receipt for a task that was added, and the client's Lamport time when it arrived. If receipt.duplicate(), nothing
// was queued, and receipt.first_state() says whether the first task can still run.
struct Enqueued {
  v1::Receipt receipt;
  uint64_t lamport = 0;
};

// What became of the tasks of Client::EnqueueMany.
struct [[nodiscard]] ManyEnqueued {
  absl::Status status;                            // OK if all were added; otherwise the first error
  std::vector<absl::StatusOr<Enqueued>> results;  // one per task, in order
};

// A task to add, as a parameter: pass a v1::NewTask, or only its payload as any kind of string.
struct TaskOrPayload {
  TaskOrPayload() = default;
  template <typename Text,
            std::enable_if_t<!std::is_convertible_v<Text, v1::NewTask> && std::is_constructible_v<std::string, Text>,
                             int> = 0>
  TaskOrPayload(Text&& payload) {
    task.set_payload(std::string(std::forward<Text>(payload)));
  }
  template <typename Task, std::enable_if_t<std::is_convertible_v<Task, v1::NewTask>, int> = 0>
  TaskOrPayload(Task&& given) : task(static_cast<v1::NewTask>(std::forward<Task>(given))) {}

  v1::NewTask task;
};

using EnqueueCallback = absl::AnyInvocable<void(absl::StatusOr<Enqueued>) &&>;
using AckCallback = absl::AnyInvocable<void(absl::StatusOr<v1::AckStatus>) &&>;
using BatchCallback = absl::AnyInvocable<void(absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>>) &&>;
using CancelCall = absl::AnyInvocable<void()>;
template <typename Response>
using Callback = absl::AnyInvocable<void(absl::StatusOr<Response>) &&>;

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_TYPES_H_
