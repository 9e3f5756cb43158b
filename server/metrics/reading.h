// The state of a node at one moment, for its metrics. Plain values. catalog.cc turns them into metrics.
#ifndef FILA_SERVER_METRICS_READING_H_
#define FILA_SERVER_METRICS_READING_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/common/tasks/task_event.h"
#include "server/metrics/instruments.h"
#include "server/metrics/stalls.h"

namespace fila::metrics {

// Number of queues that always have their own series. They are the first by name, so that series don't come and go with
// the load: the server that scrapes a series stores it for weeks. Temporary queues get only the places that are left.
inline constexpr size_t kQueuesShownMax = 200;
// Number of further queues that have series while their tasks wait for a worker, so that an alert can name them.
inline constexpr size_t kUnattendedShownMax = 100;
// Number of queues that are checked for that and for the oldest task, and to count those without their own series...
inline constexpr size_t kQueuesCountedMax = 10'000;
// ...and of temporary ones beside them.
inline constexpr size_t kTemporaryCountedMax = 100'000;
// Number of queues that are named for each kind of problem.
inline constexpr size_t kTroubledShownMax = 100;

// The workers of a queue on all nodes; empty: not known.
using WorkersOf = std::function<std::optional<uint32_t>(std::string_view queue)>;

enum class Role : uint8_t { kBlank, kFollower, kCandidate, kLeader };

struct PeerReading {
  NodeId id = kNoNode;
  bool reachable = false;  // directly
  // Entries of this node's log that the peer's disk lacked at its last heartbeat. Only if this node leads and hears the
  // peer.
  std::optional<uint64_t> lag;
};

struct QueueReading {
  std::string queue;
  uint64_t ready = 0;
  uint64_t leased = 0;
  uint64_t delayed = 0;
  uint64_t dead = 0;
  uint64_t demand = 0;
  std::optional<absl::Duration> oldest_age;  // for how long a task has been ready, at most
  bool temporary = false;
  std::optional<uint32_t> workers = {};  // on all nodes; empty: not known
  uint32_t number = 0;
  // In milliseconds, as in task_times.h. Empty for a temporary queue.
  std::optional<Distribution> waited = {};
  std::optional<Distribution> ran = {};
  uint64_t bytes = 0;       // of its tasks
  uint64_t kept_bytes = 0;  // of its history
  std::optional<uint64_t> retrying = {};
  TaskTotals totals = {};
};

// One kind of problem that server/health finds.
struct ProblemReading {
  uint64_t queues = 0;
  std::vector<std::pair<std::string, uint64_t>> worst;  // queues, and their affected tasks
};

struct QueuesReading {
  std::vector<QueueReading> shown;                      // as QueueChoice has chosen them
  uint64_t hidden = 0;                                  // the other queues that were counted
  std::optional<absl::Duration> oldest_age;             // the highest of all these, except temporary ones
  std::map<std::string, ProblemReading> problems = {};  // by kind
  bool judged_in_part = false;
};

struct Reading {
  std::string version;
  NodeId self = kNoNode;

  Role role = Role::kBlank;
  NodeId leader = kNoNode;  // as far as this node knows
  Epoch epoch;
  uint64_t prepared = 0;                                   // indexes of the last log entry on this node's disk...
  uint64_t committed = 0;                                  // ...known to be committed...
  uint64_t applied = 0;                                    // ...and applied
  std::optional<uint64_t> own_lag;                         // only for a follower that hears its leader
  std::vector<PeerReading> peers;                          // the other voters, sorted by id
  std::optional<uint64_t> voters;                          // empty until this node belongs to a cluster
  std::vector<std::pair<NodeId, std::string>> non_voters;  // and their states; can include this node
  NodeId standby = kNoNode;
  std::optional<absl::Duration> standby_lag;  // only on the leader and on the standby; can be infinite

  size_t calls_waiting = 0;  // calls that wait for a leader
  size_t mail_kept = 0;      // messages kept for unreachable nodes
  size_t calls_open = 0;     // calls of this node's clients that wait for an answer
  bool section_wanted = false;
  bool section_held = false;

  std::optional<absl::Duration> clock_offset;  // cluster time minus this machine's clock
  std::optional<absl::Duration> clock_error;
  std::optional<absl::Duration> cluster_time_lag;  // the majority's clocks minus cluster time

  uint64_t tasks = 0;  // unacknowledged tasks
  QueuesReading queues;
  Stalls stalls;
  std::optional<uint64_t> disk_free_bytes;
  uint64_t min_free_disk = 0;
  uint64_t store_bytes = 0;
  bool store_damaged = false;
  uint64_t store_repairs = 0;

  size_t streams_open = 0;
  std::vector<std::pair<std::string, uint64_t>> connections;          // gRPC connections by kind
  std::vector<std::pair<std::string, uint64_t>> connections_refused;  // by reason
  std::vector<std::pair<std::string, uint64_t>> rejections;           // by reason
  uint64_t watchers_dropped = 0;

  std::vector<std::pair<std::string, absl::Time>> certificates;  // when they expire, by setting
  std::vector<std::pair<std::string, uint64_t>> reloads_failed;  // 1 or 0, by setting
};

}  // namespace fila::metrics

#endif  // FILA_SERVER_METRICS_READING_H_
