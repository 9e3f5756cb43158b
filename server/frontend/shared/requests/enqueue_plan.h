// Turns a request with new tasks into a command for the log. Checks every task, and fills in every default. Pure,
// except that it generates ids. Thread-safe.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_ENQUEUE_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_ENQUEUE_PLAN_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// A task that is refused by itself. Other tasks of the request can still be added.
struct RefusedTask {
  uint32_t position = 0;  // in the request
  Error error;
};

// Whether one refused task makes the whole batch fail.
enum class Atomicity { kEachForItself, kAllOrNothing };

// Instead of a batch's queue: each task names its own.
inline constexpr std::string_view kOwnQueues = "-";

// Refuses a queue that the caller may not add tasks to.
using QueueCheck = std::function<Refusal(std::string_view queue)>;

// The groups of a command's tasks, for the error that says which is full. Takes no memory unless a task has one.
class TaskGroups {
 public:
  // Positions must ascend.
  void Set(size_t position, const std::string& group) {
    if (group.empty()) return;
    groups_.resize(position);
    groups_.push_back(group);
  }
  std::string_view At(size_t position) const {
    return position < groups_.size() ? groups_[position] : std::string_view();
  }

 private:
  std::vector<std::string> groups_;
};

// The command for a request, and the tasks that are refused.
struct EnqueuePlan {
  std::string command;                // serialized fila.storage.v1.Command; empty if all tasks were refused
  std::vector<RefusedTask> refused;   // sorted by position
  std::vector<std::string> task_ids;  // ids of the command's tasks, for TaskIds::kKeep
  std::vector<std::string> queues;    // of each task, in an atomic batch for several queues
  TaskGroups groups;
  Atomicity atomicity = Atomicity::kEachForItself;
  // Set this before planning, if and only if the request's queue is kOwnQueues. Only valid while the plan is made.
  QueueCheck check_own_queue = nullptr;
};

// Whether the caller needs to know the tasks' ids.
enum class TaskIds { kDrop, kKeep };

// For TaskToAdd.request; 0 only for an empty one. It is stored, so the formula must not change.
uint32_t HashOfRequestId(std::string_view request_id);

// Sets everything except the tasks. A queue keeps the settings of the command that created it. Otherwise, tasks of one
// queue could get different limits from nodes with different flags.
void FillCommand(const std::string& queue, const ApiSettings& settings, storage::v1::EnqueueCommand* command);

// Fills in the command for one task. Does not check the size of the request, or that the ttl outlasts the delay.
// `now` is the wall clock, for deliver_at.
Refusal FillEnqueue(const v1::EnqueueRequest& request, const ApiSettings& settings, absl::Time now,
                    storage::v1::EnqueueCommand* command);

// The largest payload and headers of a task that the cluster adds later.
inline constexpr size_t kScheduledBytesMax = 64 << 10;
// Like FillEnqueue, for such a task: that of a schedule, or the follow-up of a set. It has no id yet.
Refusal FillLaterEnqueue(const std::string& queue, const v1::NewTask& task, const ApiSettings& settings, absl::Time now,
                         storage::v1::EnqueueCommand* command);

// An invalid task makes the whole request fail.
Refusal PlanEnqueue(const v1::EnqueueRequest& request, const ApiSettings& settings, absl::Time now, EnqueuePlan* plan);

// Refuses only the invalid tasks, or the whole request if the batch is atomic.
Refusal PlanEnqueueBatch(const v1::EnqueueBatchRequest& request, const ApiSettings& settings, absl::Time now,
                         EnqueuePlan* plan);

// Refuses only the invalid tasks.
Refusal PlanEnqueueMessage(const v1::EnqueueStreamRequest& request, const ApiSettings& settings, absl::Time now,
                           TaskIds task_ids, EnqueuePlan* plan);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_ENQUEUE_PLAN_H_
