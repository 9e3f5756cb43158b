// The settings of a Replica. The defaults are those of the node's flags.
#ifndef FILA_SERVER_REPLICA_OPTIONS_H_
#define FILA_SERVER_REPLICA_OPTIONS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/aimd_limit.h"
#include "common/cluster/ids.h"
#include "server/common/planted_bug.h"
#include "server/queue/apply_version.h"

namespace fila::replica {

// Limits for memory and messages. Nodes use the defaults. The simulator lowers them, so that even a short log reaches
// them.
struct Limits {
  // For entries in flight to one peer, and for staged entries whose bodies stay in memory.
  uint64_t window_bytes = uint64_t{16} << 20;
  uint64_t window_entries = 4096;
  uint64_t batch_bytes = uint64_t{1} << 20;
  size_t batch_commands = 4096;
  uint32_t batch_rows = 0;  // Batch.rows_max
  // Proposed and not yet committed. Enough to keep busy during a sync, and few enough that batches grow under load.
  uint64_t batches_in_flight = 4;
  // Over a long link, those are all on their way most of the time. So many more can follow, one per interval.
  uint64_t paced_batches = 60;
  absl::Duration paced_interval = absl::Milliseconds(1);
  // Unfinished enqueues that a node takes on, in the unit of CallTable::enqueue_work. Less if they take too long.
  AimdLimit::Range enqueue_work = {.least = 1 << 20, .first = 16 << 20, .most = 128 << 20, .step = 1 << 20};
  // How many entries the leader's log may run ahead of its own disk, while the others commit them (rule 11).
  uint64_t entries_unsynced = 64;
  // A SYNC_REQUEST is answered in parts. The next request comes once these are synced, so a node far away needs much at
  // a time to catch up under load.
  uint64_t sync_part_bytes = uint64_t{256} << 10;
  uint64_t sync_bytes_per_request = uint64_t{4} << 20;
  // For a FETCH, which is answered in one message, and for entries that are read to be applied.
  uint64_t read_bytes = uint64_t{1} << 20;
  // Entries handed to the apply thread and not yet reported back. At this limit, the leader proposes no more batches.
  uint64_t apply_bytes = uint64_t{32} << 20;
  uint64_t apply_entries = 4096;
  // A node that is this many entries behind a live leader is returning (rule 14).
  LogIndex returning_lag = 4096;
  // A node this close behind the leader is ready to take over: it gets the rest while the leader finishes its open
  // calls.
  LogIndex handover_lag = 256;
  // A shorter lease or time limit does not begin before its task is committed (TaskSupply::MayHandOff).
  int64_t handoff_run_us = 10'000'000;
  // More than this is no light load, and does not wait for the relaxed_interval.
  uint64_t relaxed_bytes = 32 << 10;
  uint32_t identities_per_page = 1000;  // in a PROMISE
  // How much of the log stays in memory. Older bodies and identities are read from the journal.
  uint64_t body_bytes_kept = uint64_t{24} << 20;
  LogIndex identities_kept = 65'536;
};

// Who decides that a node's new disk replaces its old one.
enum class Readmit : uint8_t { kByOperator, kByLeader };
// Rule 13: how batches get into the write section.
enum class MutexMode : uint8_t {
  kCached,   // the leader stays in the section, and the others forward their calls to it
  kClassic,  // each node enters the section for each batch of its own
};

struct Options {
  NodeId id = kNoNode;
  std::vector<NodeId> members;     // the nodes that this one talks to, and itself; sorted. The log says who votes
  std::string advertised_address;  // host:port that clients use
  std::map<NodeId, std::string> addresses = {};  // of the other `members`, as far as they matter (rule 22)
  bool awaits_restore = false;                   // it was started with a backup to restore (rule 0a)
  bool checks_callers = false;                   // it has an auth file

  absl::Duration heartbeat_interval = absl::Milliseconds(100);
  absl::Duration heartbeat_timeout = absl::Milliseconds(400);
  absl::Duration election_timeout = absl::Milliseconds(200);
  absl::Duration prepare_timeout = absl::Milliseconds(500);
  // How long a broken stream may take to come back before the peer is suspected.
  absl::Duration reconnect_grace = absl::Milliseconds(30);
  // A leader steps down if its disk syncs nothing for this long while the others commit (rule 11).
  absl::Duration disk_patience = absl::Seconds(1);
  // It also steps down if it applies nothing for this long, for example because its disk is full: it could not answer
  // anybody.
  absl::Duration apply_patience = absl::Seconds(4);
  // A node without a leader sends its callers away after this time, or later if its elections take long (rule 19).
  absl::Duration leader_patience = absl::Seconds(4);
  // Under load, work that no caller waits for is done at most this often, and so in larger batches: PREPAREs to the
  // followers that the quorum doesn't need (rule 10), and applying on a follower (rule 11). It also limits how long
  // the leader holds enqueues for a fuller batch (calls/gathering.h). Zero turns all three off.
  absl::Duration gather_interval = absl::Milliseconds(4);
  // Under light load, the first two can wait this long, and so can a new commit index. That doesn't hold for a follower
  // that has RecentReaders.
  absl::Duration relaxed_interval = absl::Milliseconds(40);
  absl::Duration time_sync_interval = absl::Seconds(5);
  // How often a node writes down the clocks (rule 17) and what its peers have claimed (rule 14).
  absl::Duration remember_interval = absl::Seconds(10);
  MutexMode mutex_mode = MutexMode::kCached;
  uint64_t max_election_lag = 10'000;  // entries
  // Rule 14: whether a leader admits wiped nodes by itself or waits for an operator.
  Readmit readmit_wiped = Readmit::kByOperator;
  // Whether a higher id may take over from a lower one that leads well (rule 15). Both nodes must have this set.
  bool preempt = true;
  absl::Duration handover_interval = absl::Seconds(60);  // at most one preemption per interval (rule 16)

  // The newest rules that it knows, and the oldest that a member can have. Both are lower in some tests.
  uint32_t apply_version = queue::kApplyVersion;
  uint32_t oldest_apply_version = queue::kApplyVersionOldest;

  // Different for each life of a process: identifies that life, and seeds jitter and the numbers of forwarded calls. A
  // node draws it at random; the simulator derives it from its own seed.
  uint64_t seed = 0;
  std::string new_cluster_id;  // the cluster's id, if this node forms it

  Limits limits;
  PlantedBug planted_bug = PlantedBug::kNone;

  std::vector<NodeId> OtherMembers() const {
    std::vector<NodeId> others;
    for (const NodeId member : members) {
      if (member != id) others.push_back(member);
    }
    return others;
  }
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_OPTIONS_H_
