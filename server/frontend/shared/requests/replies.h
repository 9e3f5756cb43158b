// Turns a command's result into the response to the caller. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_REPLIES_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_REPLIES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/errors.h"

namespace fila::api {

// The result of each task of one EnqueueCommand. Ask for them in ascending order of position.
class EnqueueAnswers {
 public:
  // `outcome` outlives this object.
  explicit EnqueueAnswers(const storage::v1::EnqueueOutcome& outcome);

  // Fills in everything except the task's id. If the task was not added, returns the error, which can name `group`.
  std::optional<Error> Next(uint32_t position, v1::Receipt* receipt, std::string_view group = {});

 private:
  const storage::v1::EnqueueOutcome& outcome_;
  std::string epoch_;
  int next_exception_ = 0;
};

// Fills in the receipt for the only task of a command, or returns why the task was not added.
std::optional<Error> FillReceipt(const storage::v1::EnqueueOutcome& outcome, std::string task_id, v1::Receipt* receipt,
                                 std::string_view group = {});

// Fills in the results of all tasks in the request's order, including the refused ones. If a task of an atomic batch
// conflicts, returns an error for the whole batch.
std::optional<Error> FillBatch(EnqueuePlan&& plan, const storage::v1::EnqueueOutcome& outcome,
                               v1::EnqueueBatchResponse* response);

// Moves the tasks out of `outcome`. Of a repeat, it takes as many as fit kAnswerBytesMax.
void FillDequeue(const std::string& queue, storage::v1::LeaseOutcome&& outcome, v1::DequeueResponse* response);

// Fills in all fields of `task`. `cluster_time_us` is the time of the view that the task was read from.
void FillTask(const std::string& queue, const storage::v1::TaskDetails& details, int64_t cluster_time_us,
              v1::Task* task);
void FillAttempt(const storage::v1::AttemptDetails& details, v1::Attempt* attempt);
// Why an attempt failed, for people. Empty only after a nack without a reason.
std::string ReasonOf(const storage::v1::AttemptDetails& attempt);
inline constexpr char kTooLateReason[] = "not delivered within its ttl";
// For people. Empty if the task was not cancelled, or nothing says why.
std::string WhyCancelled(const storage::v1::TaskDetails& task);

v1::AckStatus ToAckStatus(storage::v1::LeaseStatus status);
inline bool IsDone(v1::AckStatus status) {
  return status == v1::ACK_STATUS_OK || status == v1::ACK_STATUS_ALREADY_DONE;
}
// Fills in one result per lease of an Ack, Nack or ExtendLease. Returns false if `outcome` does not match the request.
bool FillLeaseUpdate(const v1::AckRequest& request, const storage::v1::LeaseUpdateOutcome& outcome,
                     v1::AckResponse* response);
bool FillLeaseUpdate(const v1::NackRequest& request, const storage::v1::LeaseUpdateOutcome& outcome,
                     v1::NackResponse* response);
bool FillLeaseUpdate(const v1::ExtendLeaseRequest& request, const storage::v1::LeaseUpdateOutcome& outcome,
                     v1::ExtendLeaseResponse* response);

void FillProgress(const storage::v1::Progress& from, v1::TaskProgress* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_REPLIES_H_
