// What all API calls share: metadata, deadlines, and submitting a command to the node.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_CALL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "grpcpp/server_context.h"
#include "grpcpp/support/server_callback.h"
#include "server/common/tasks/call.h"
#include "server/frontend/grpc/core/broadcast_hub.h"
#include "server/frontend/grpc/core/end_waiters.h"
#include "server/frontend/grpc/core/large_enqueues.h"
#include "server/frontend/grpc/core/replier.h"
#include "server/frontend/grpc/core/retry_pacer.h"
#include "server/frontend/grpc/core/stream_registry.h"
#include "server/frontend/shared/access/permit.h"
#include "server/frontend/shared/connections/quota.h"
#include "server/frontend/shared/leases/pulse.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/frontend/shared/requests/paced_dequeue.h"

namespace fila::api {

struct HttpCaller;
class LeaseKeeper;
class WorkerCensus;
class WorkerRegistry;

// Shared by all services and calls. Outlives them.
struct ApiEnv {
  Backend* backend;
  ApiSettings settings;
  Replier replier;
  StreamRegistry streams;
  StreamRegistry waiting = {};               // waiting dequeues, whose callers are checked again
  RetryPacer retries = {};                   // of enqueues that were refused for load; the replier's thread uses it
  const security::Access* access = nullptr;  // null: everybody has all permissions
  // Reads from the disk run here, so that gRPC's threads and the node's loop don't wait for them.
  connections::Quota reads{"fila:views", {.waiters_max = kBlockingReadsMax}};
  LargeEnqueues large_enqueues{};
  std::shared_ptr<BroadcastHub> broadcasts = nullptr;
  BroadcastRelay relay = nullptr;
  std::shared_ptr<WorkerRegistry> workers = nullptr;                 // those that call this node
  std::shared_ptr<WorkerCensus> census = nullptr;                    // those of the cluster
  std::function<void(const std::string& peer)> hang_up = nullptr;    // closes the connection with this PeerOf
  std::function<Pulse(const std::string& peer)> pulse_of = nullptr;  // of the same
  std::shared_ptr<LeaseKeeper> leases = nullptr;                     // of the streams that have a concurrency
  // Calls that wait for an end read on a thread of their own, so that thousands of them hold up no other read.
  connections::Quota looks{"fila:waits"};
  EndWaiters waiters{};
};

// The metadata, deadline and caller of a new call.
struct Arrival {
  ApiEnv* env = nullptr;
  grpc::CallbackServerContext* context = nullptr;  // null for a direct call
  const HttpCaller* direct = nullptr;              // only for a direct call, until its handler returns
  uint64_t lamport = 0;                            // the caller's; 0 if it sent none
  absl::Duration until_deadline;                   // from the caller, or request_timeout
  absl::Duration remaining;                        // the node's share: until_deadline - kReplyMargin
  Permit permit;
};

// Returns the time until the call's deadline; infinite if it has none. Subtracts 1 %, because clients based on gRPC's C
// core round timeouts above 1 s up by that much when they send them, but give up after the exact timeout.
absl::Duration UntilDeadline(const grpc::ServerContextBase& context);

// Names the connection of a call. Empty for a call from this process.
std::string PeerOf(const grpc::ServerContextBase& context);

// For a call that asks to wait so long. Only the caller's own deadline shortens the wait.
WaitTimes PlanWaitTimes(const Arrival& arrival, absl::Duration asked);

// Adds fila-lamport (above `observed`), fila-leader, fila-epoch and fila-cluster to the initial metadata. Call this
// before it is sent. `lamport` is the time that the node returned for the call, or 0.
void StampMetadata(grpc::CallbackServerContext* context, Backend* backend, uint64_t observed, uint64_t lamport);

// Call this when a call that needs a leader has failed. While the node sends its callers away, it closes the call's
// connection, because only a new connection can lead to another node. The HTTP port closes its own.
void HangUpIfSentAway(const ApiEnv& env, const grpc::ServerContextBase& context);
// Does that, and returns the status for `end`, which is not kDone.
grpc::Status Fail(const ApiEnv& env, const grpc::ServerContextBase& context, CallEnd end);
// For a node without a leader: kSetAside or kNoLeader.
CallEnd WhyNoLeader(const Backend& backend);

// Finishes a call without asking the node. `observed` is the caller's Lamport time.
grpc::ServerUnaryReactor* FinishAtOnce(grpc::CallbackServerContext* context, Backend* backend, uint64_t observed,
                                       const grpc::Status& status);
grpc::ServerUnaryReactor* Refuse(const Arrival& arrival, const Error& error);
// The status with which Refuse ends a call.
grpc::Status StatusOfRefusal(const ApiEnv& env, const Error& error);

// The error for an enqueue that ended with `end`, which is not kDone. Call this on the replier's thread.
Error EnqueueError(ApiEnv* env, CallEnd end);
// Call this there when the command of a call has ended. Returns OK for kDone.
grpc::Status NoteCommandEnd(ApiEnv* env, CallEnd end);
// The same for a call over gRPC. It hangs up as Fail does.
grpc::Status NoteCommandEnd(ApiEnv* env, const grpc::ServerContextBase& context, CallEnd end);

// A unary call that appends one command to the log and answers with its result. Deletes itself.
class CommandCall : public grpc::ServerUnaryReactor, public OutcomeSink {
 public:
  virtual ~CommandCall() = default;

  // Call this once, in the method's handler.
  void Submit(CommandClass command_class, std::string command, const Arrival& arrival);

 private:
  // Fills in the response, on the replier's thread.
  virtual grpc::Status Reply(storage::v1::CommandResult&& result) = 0;

  After OnOutcome(uint64_t slot, CallOutcome&& outcome) final;
  void OnDone() final { delete this; }
  // OnDone is trivial, so gRPC can call it on the current thread.
  bool InternalInlineable() final { return true; }

  ApiEnv* env_ = nullptr;
  grpc::CallbackServerContext* context_ = nullptr;
  uint64_t observed_ = 0;  // the caller's Lamport time
};

// Starts such a call. `answer` is its Reply.
template <typename Answer>
grpc::ServerUnaryReactor* StartCommand(const Arrival& arrival, CommandClass command_class, std::string command,
                                       Answer answer) {
  struct Call final : CommandCall {
    explicit Call(Answer&& from) : answer(std::move(from)) {}
    grpc::Status Reply(storage::v1::CommandResult&& result) override { return answer(result); }
    Answer answer;
  };
  auto* call = new Call(std::move(answer));
  call->Submit(command_class, std::move(command), arrival);
  return call;
}

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_CALL_H_
