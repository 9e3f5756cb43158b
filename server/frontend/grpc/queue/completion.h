// Finishes a task and adds its next ones: for a CompleteAndEnqueue call, or a part of a Settle.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_COMPLETION_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_COMPLETION_H_

#include <optional>
#include <string>

#include "fila/v1/queue.pb.h"
#include "server/frontend/grpc/core/call.h"
#include "server/frontend/grpc/queue/refused_completions.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {

// A low disk refuses single tasks, and another node would too. So the node has served such a call.
inline CallEnd EndOfSettling(CallEnd end) { return end == CallEnd::kDiskLow ? CallEnd::kDone : end; }

// It must stay in its place from Submit until `done` has run. The call's request outlives it.
class Completion {
 public:
  Completion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request, const std::string& queue,
             CompletionPlan plan, RefusedCompletions* refused);

  // If a low disk has refused this before and would again, it goes to the leader as new work, which reaches the log
  // only if the disks have room. `done` can run on any thread.
  void Submit(absl::Duration remaining, Done done);
  Refusal Answer(const CallOutcome& outcome, v1::CompleteAndEnqueueResponse* response);

 private:
  // These block on the disk.
  void SubmitRepeat(uint64_t lamport, const Done& done);
  bool HasChance();
  bool NextQueueIsShort();

  Error WhyRefused(const storage::v1::CompleteOutcome& outcome) const;

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const uint64_t observed_;  // the caller's Lamport time
  const v1::CompleteAndEnqueueRequest& request_;
  const RefusedCompletions::Key key_;
  CompletionPlan plan_;
  RefusedCompletions* const refused_;
  const std::optional<std::string> long_queue_;  // for a repeat: as in RefusedCompletions::Add
};

grpc::ServerUnaryReactor* StartCompletion(const Arrival& arrival, const v1::CompleteAndEnqueueRequest& request,
                                          CompletionPlan&& plan, v1::CompleteAndEnqueueResponse* response,
                                          RefusedCompletions* refused);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_COMPLETION_H_
