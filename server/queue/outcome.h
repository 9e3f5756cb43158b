// The results of applying the log. Plain values.
#ifndef FILA_SERVER_QUEUE_OUTCOME_H_
#define FILA_SERVER_QUEUE_OUTCOME_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/end_key.h"
#include "server/common/tasks/lease_news.h"
#include "server/common/tasks/task_event.h"
#include "server/common/tasks/task_time.h"

namespace fila::queue {

// How far the log is applied. Written atomically with the changes of each entry.
struct AppliedState {
  LogIndex index = 0;
  Epoch epoch;                  // of the entry at `index`
  uint64_t hash = 0;            // of the log up to and including `index`
  int64_t cluster_time_us = 0;  // of the entry at `index`
  uint64_t state_hash = 0;      // of all writes so far; at the same index, every node has the same

  friend bool operator==(const AppliedState&, const AppliedState&) = default;
};

// The results of one entry: one per command, in order. Empty if nobody asked for them, and for a barrier.
struct EntryResult {
  LogIndex index = 0;
  std::vector<storage::v1::CommandResult> results;
};

// Which tasks a worker can get: also suspects (task_picker.h), only others, or none.
enum class Allowed : uint8_t { kAll, kOthers, kNothing };

// How many tasks a queue can deliver.
struct ReadyCount {
  std::string queue;
  uint64_t ready = 0;
  int64_t next_us = 0;  // if its rate allows none now: the cluster time from which it allows one
  uint64_t others = 0;  // of `ready`, those that are no suspects
  std::map<std::string, Allowed> limited = {};  // the workers that can't get all of them
  uint64_t task_bytes = 0;                      // the average size of the queue's tasks
  uint64_t backlog = 0;                         // `ready`, and those that a pause or a limit holds back
  bool exists = false;
  // From the queue's settings; 0: not set.
  uint32_t max_attempts = 0;
  int64_t lease_us = 0;
  int64_t time_limit_us = 0;
  int64_t ttl_us = 0;
};

// A dequeue has so many more live leases, or fewer.
struct LeaseChange {
  uint64_t request = 0;  // HashOfRequest
  int64_t leases = 0;
};

// A task that is ready again because its lease has expired.
struct RequeuedTask {
  std::string queue;
  std::string task_id;
  uint32_t attempt = 0;  // the one that expired
};

// A task that has used up its attempts.
struct DeadTask {
  std::string queue;
  std::string task_id;
  uint32_t attempts = 0;  // in total
};

// What happened to tasks, for the metrics.
struct TaskCounts {
  uint64_t enqueued = 0;
  uint64_t leased = 0;
  uint64_t acked = 0;
  uint64_t nacked = 0;    // back in the queue, or dead
  uint64_t expired = 0;   // the same
  uint64_t released = 0;  // back in the queue, and the attempt does not count
  uint64_t dead = 0;
  uint64_t redriven = 0;
  uint64_t cancelled = 0;  // by name, or with everything in their queue
  uint64_t too_late = 0;   // not delivered before they expired, or dropped as dead letters
  uint64_t refused = 0;    // not added, because their queue was paused or full
  uint64_t scheduled = 0;  // added by schedules
  uint64_t snoozed = 0;
  uint64_t replaced = 0;  // by a newer task with the same key

  friend bool operator==(const TaskCounts&, const TaskCounts&) = default;
};

// Whether the task state comes from a snapshot.
enum class RestoreState : uint8_t { kNone, kIncomplete, kComplete };

// A step of comparing the task states of all nodes.
struct VerifyStep {
  LogIndex index = 0;  // of its entry
  storage::v1::VerifyCommand command;
};

// What a leader needs to know after applying. Not replicated, and never a promise.
struct Hints {
  std::vector<ReadyCount> ready;       // each queue that the applied entries changed, once, by name
  int64_t next_due_us = 0;             // cluster time of the earliest due row; 0: there is none
  std::vector<RequeuedTask> requeued;  // in order; nacked tasks are not listed
  std::vector<DeadTask> dead;          // by expired leases or nacks, in order
  TaskCounts counts;
  std::vector<VerifyStep> verify;
  std::vector<TaskTime> times = {};  // for the metrics; without those of temporary queues
  int64_t catch_up_us = 0;           // the cluster time that the leader must move on to; 0: none
  bool clock_changed = false;        // the row of kind kClock
  int64_t urgent_due_us = 0;         // like next_due_us, but without what is only to be forgotten; 0: there is none
  // These are exact, and in order. With `leases_loaded`, they count from zero, as in the first hints of a task state.
  std::vector<LeaseChange> leases = {};
  bool leases_loaded = false;
  std::vector<TaskEvent> events = {};      // in order; without those of temporary queues
  std::vector<LeaseNews> lease_news = {};  // in order; a purged lease is listed when it is swept
  std::vector<EndKey> ended = {};          // tasks that have ended or died; sets that have finished, failed or gone
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_OUTCOME_H_
