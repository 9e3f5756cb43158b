// What the services can read of a node's own task state. server/node/reads/store_reads.h implements it.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_LOCAL_READS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_LOCAL_READS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/storage/v1/revocation.pb.h"
#include "fila/storage/v1/schedule.pb.h"
#include "fila/storage/v1/set.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "server/common/tasks/lease_pages.h"

namespace fila::api {

// A queue's counts and settings in this node's task state.
struct QueueStats {
  std::string queue;
  uint32_t number = 0;  // no other queue ever has it
  uint64_t ready = 0;
  uint64_t leased = 0;
  uint64_t delayed = 0;
  uint64_t dead = 0;
  uint64_t bytes = 0;
  uint64_t added = 0;                               // ever
  std::optional<absl::Duration> oldest_age;         // of the oldest ready task
  std::optional<absl::Duration> longest_wait = {};  // since a task became ready
  storage::v1::QueueSettings settings;
  uint64_t demand = 0;  // for autoscalers
  uint64_t kept = 0;    // ended tasks in its history
  uint64_t kept_bytes = 0;
  std::optional<uint64_t> retrying = {};  // empty until an upgrade has counted them
  uint64_t retrying_delayed = 0;
  uint64_t acked_while_retrying = 0;  // RetryCounts::successes
  uint64_t demand_now = 0;            // `demand` without what rates will allow soon
};

struct QueueStatsPage {
  std::vector<QueueStats> queues;
  std::string next;  // the queue that the next page starts with; empty on the last page
  LogIndex index = 0;
  int64_t cluster_time_us = 0;
  storage::v1::TaskDetails oldest = {};  // only from GetQueue: the id, state and holds of the oldest waiting task
};

struct TaskName {
  std::string queue;
  std::string task_id;
};

// Thread-safe. Each read blocks on the disk, and sees a consistent state. Only a list that passes the budget
// (server/queue/rows/meter.h) is read in parts, and its later parts can be newer. NOT_FOUND: there is no such queue.
class LocalReads {
 public:
  virtual ~LocalReads() = default;

  virtual absl::StatusOr<QueueStatsPage> GetQueue(const std::string& queue) = 0;
  virtual absl::StatusOr<QueueStatsPage> ListQueues(const std::string& from, uint32_t queues_max) = 0;
  // The same, much faster: only the names and the numbers of tasks.
  virtual absl::StatusOr<QueueStatsPage> ListQueueCounts(const std::string& from, uint32_t queues_max) = 0;
  // Returns one task, or none if the queue does not have it.
  virtual absl::StatusOr<storage::v1::TaskPage> GetTask(const std::string& queue, const std::string& task_id) = 0;
  // Returns each task as server/queue/views/outline_view.h does. One that can't be read is empty too.
  virtual std::vector<storage::v1::TaskDetails> FindOutlines(const std::vector<TaskName>& names) = 0;
  // Returns schedules by name, starting at `from`.
  virtual absl::StatusOr<storage::v1::SchedulePage> ListSchedules(const std::string& from, int schedules_max) = 0;
  // The same for sets.
  virtual absl::StatusOr<storage::v1::SetPage> ListSets(const std::string& from, int sets_max) = 0;
  // These three are as in server/queue/views/set_views.h.
  virtual absl::StatusOr<storage::v1::SetPage> GetSet(const std::string& name) = 0;
  virtual absl::StatusOr<storage::v1::MemberPage> ListMembers(const storage::v1::MemberQuery& query) = 0;
  virtual absl::StatusOr<storage::v1::TaskPage> GetEndedMember(const std::string& queue,
                                                               const std::string& task_id) = 0;
  // Returns a page of groups by name, starting at `from`.
  virtual absl::StatusOr<storage::v1::GroupPage> ListGroups(const std::string& queue, const std::string& from) = 0;
  // Returns tasks that have not ended, or those of the history, with ages at the current cluster time.
  virtual absl::StatusOr<storage::v1::TaskPage> ListTasks(storage::v1::TaskQuery query) = 0;
  // Returns when each task was revoked.
  virtual absl::StatusOr<storage::v1::RevocationPage> FindRevocations(const storage::v1::RevocationQuery& query) = 0;
  // Returns a page of the workers that hold leases. See server/queue/views/lease_views.h.
  virtual absl::StatusOr<HolderPage> ListHolders(const std::string& from) = 0;
  // Returns a page of leases. An empty `queue` means all queues.
  virtual absl::StatusOr<LeasePage> ListLeases(const std::string& queue, const std::string& from) = 0;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_LOCAL_READS_H_
