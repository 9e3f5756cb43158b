// Checks requests against the API's limits, and turns them into commands for the log with every default filled in. A
// value out of range is refused with its field and range, never clamped. Only text for people is cut. Pure, except
// that it generates ids. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_VALIDATION_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_VALIDATION_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// The command for a Dequeue call.
struct DequeuePlan {
  storage::v1::LeaseCommand lease;
  absl::Duration wait;  // as in the request
};
Refusal PlanDequeue(const v1::DequeueRequest& request, const ApiSettings& settings, DequeuePlan* plan);
// The bytes of payloads and headers with which an answer of so many tasks still fits kAnswerBytesMax.
uint64_t LeaseBytesMax(uint32_t tasks_max);

// Why the lease's result is not kept, for its worker. Empty if it is.
std::string ProblemWithResult(const v1::LeaseRef& lease);

// These produce a serialized fila.storage.v1.Command.
Refusal PlanAck(const v1::AckRequest& request, const ApiSettings& settings, std::string* command);
Refusal PlanNack(const v1::NackRequest& request, const ApiSettings& settings, std::string* command);
// Copies the lease of a task that is done.
Refusal CopyLease(const std::string& queue, const v1::LeaseRef& lease, storage::v1::AckCommand* command);
// Acknowledges a task of the default queue for a client that has no token. The command identifies the lease by the
// worker that holds it. This node generates `worker_id`; it is never empty.
Refusal PlanAckByWorker(const std::string& task_id, const std::string& worker_id, std::string* command);
Refusal PlanExtend(const v1::ExtendLeaseRequest& request, const ApiSettings& settings, std::string* command);
// For the update in a message of a Consume. A lease with an invalid task id is not found, and the others count.
Refusal PlanStreamUpdate(const v1::ConsumeRequest& message, const ApiSettings& settings, std::string* command);

struct CompletionPlan {
  std::string command;                // serialized fila.storage.v1.Command
  std::vector<std::string> task_ids;  // of the follow-up tasks
  size_t request_bytes = 0;
};
// Reads the wall clock, for deliver_at.
Refusal PlanCompletion(const v1::CompleteAndEnqueueRequest& request, const ApiSettings& settings, CompletionPlan* plan);

struct PartPlan {
  Refusal refusal;  // the part fails alone
  CompletionPlan planned;
};
using SettlePlan = std::vector<PartPlan>;
Refusal PlanSettle(const v1::SettleRequest& request, const ApiSettings& settings, SettlePlan* plan);

// For the field `wait` of a request.
Refusal ReadWait(const google::protobuf::Duration& asked, absl::Duration* wait);
Refusal PlanWait(const v1::WaitTaskRequest& request, const ApiSettings& settings, absl::Duration* wait);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_VALIDATION_H_
