// What a read across queues gets instead of the node: only the queues that its caller may use.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_ALLOWED_QUEUES_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_ALLOWED_QUEUES_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/frontend/shared/access/permit.h"
#include "server/frontend/shared/requests/backend.h"

namespace fila::api {

// Each read blocks on the disk. One that fails finds nothing, so that a damaged queue does not hide the others.
// Not thread-safe.
class AllowedQueues {
 public:
  // `store_failure` gets the first failure that is not of a single queue, and outlives the reads.
  AllowedQueues(Backend* backend, Permit permit, absl::Status* store_failure)
      : backend_(backend), permit_(std::move(permit)), store_failure_(store_failure) {}

  bool has_more() const { return has_more_; }
  // The next queues by name, as from LocalReads::ListQueueCounts. Can be empty although there are more.
  std::vector<QueueStats> Next();

  storage::v1::TaskPage ListTasks(const storage::v1::TaskQuery& query);
  storage::v1::GroupPage ListGroups(const std::string& queue, const std::string& from);
  // Also looks into the queue's history.
  storage::v1::TaskPage FindTask(const QueueStats& queue, const std::string& task_id);

  // A read has failed, or there are too many queues.
  bool left_out() const { return left_out_; }
  // Of the first read.
  LogIndex index() const { return index_; }

 private:
  template <typename Page>
  Page OrNothing(absl::StatusOr<Page> page) {
    if (page.ok()) return *std::move(page);
    if (!absl::IsNotFound(page.status())) NoteFailure(page.status());  // a queue that was just deleted is empty
    return {};
  }
  void NoteFailure(const absl::Status& failure);

  Backend* backend_;
  Permit permit_;
  absl::Status* store_failure_;
  std::string from_;
  size_t seen_ = 0;
  bool has_more_ = true;
  bool left_out_ = false;
  LogIndex index_ = 0;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_ALLOWED_QUEUES_H_
