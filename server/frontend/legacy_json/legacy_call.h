// Translates a legacy request to a call of the node, and the call's outcome to the reply. The queue is always
// "default", because the legacy protocol has no queues. Pure, except that it makes task ids.
#ifndef FILA_SERVER_FRONTEND_LEGACY_JSON_LEGACY_CALL_H_
#define FILA_SERVER_FRONTEND_LEGACY_JSON_LEGACY_CALL_H_

#include <cstdint>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/call.h"
#include "server/frontend/legacy_json/legacy_message.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::gateway {

// A producer waits 3 s for its reply, a worker 5 s. These limits leave time for the reply to arrive.
inline constexpr absl::Duration kEnqueueLimit = absl::Milliseconds(2800);
inline constexpr absl::Duration kDequeueWait = absl::Seconds(4);
inline constexpr absl::Duration kDequeueLimit = absl::Milliseconds(4500);

// A request in the node's terms.
struct NodeCall {
  RequestType type = RequestType::kEnqueue;
  std::string command;              // enqueue, task_ack: a serialized fila.storage.v1.Command
  storage::v1::LeaseCommand lease;  // dequeue: asks for one task
  std::string task_id;              // enqueue: the given one, or a new one
  absl::Duration limit;             // for the call
  std::string worker_id = {};       // dequeue, task_ack
};

// The worker id of a legacy client, "legacy-9001". It is the same on every node, so any node can take its acks.
std::string WorkerOf(int64_t source);

// Fills `call`. Moves strings out of `request`. `now` is from the wall clock.
api::Refusal PlanCall(Request&& request, const api::ApiSettings& settings, absl::Time now, NodeCall* call);

// No reply: for a task_ack, or for a dequeue that found no task in time.
struct Silence {};
// A line for the client, no line, or the reason why the call failed.
using Answer = std::variant<Silence, std::string, api::Error>;

Answer AnswerOf(const NodeCall& call, const CallOutcome& outcome, const Sender& sender);

}  // namespace fila::gateway

#endif  // FILA_SERVER_FRONTEND_LEGACY_JSON_LEGACY_CALL_H_
