// Tells a caller what a task waits for: turns its holds (server/queue/views/wait_causes.h) and its queue's workers into
// reasons with sentences. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_WORKERS_WAIT_REASONS_H_
#define FILA_SERVER_FRONTEND_SHARED_WORKERS_WAIT_REASONS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "server/frontend/shared/workers/roster.h"

namespace fila::api {

// Whether the caller may see the ids of the queue's tasks, groups and workers.
enum class Ids : uint8_t { kShown, kHidden };

// What the waiting tasks of one answer have in common.
struct WaitContext {
  std::string queue;
  int64_t now_us = 0;                    // cluster time
  std::optional<Attendance> attendance;  // empty if it is not known; then no reason is about workers
  Ids ids = Ids::kShown;
};

inline bool IsWaiting(const storage::v1::TaskDetails& task) {
  return task.state() == storage::v1::TASK_STATE_READY || task.state() == storage::v1::TASK_STATE_DELAYED;
}

// The most important first. Empty unless the task is waiting.
google::protobuf::RepeatedPtrField<v1::WaitReason> WaitReasonsOf(const storage::v1::TaskDetails& task,
                                                                 const WaitContext& context);
// What holds a whole group of `queue`.
google::protobuf::RepeatedPtrField<v1::WaitReason> WaitReasonsOf(const storage::v1::GroupCounts& group,
                                                                 const std::string& queue);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_WORKERS_WAIT_REASONS_H_
