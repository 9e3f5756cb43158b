// The whole protocol of one node, as a function of time and input: Effects Replica::Step(now, event).
//
// It uses no clock, thread, socket, disk, log or random source, so the node and the simulator run the same code.
// Comments cite the rules of docs/internals/protocol.md by number.
//
// Threads: one at a time. Carry out all Effects of a step, in the order of their fields, before those of the next.
#ifndef FILA_SERVER_REPLICA_REPLICA_H_
#define FILA_SERVER_REPLICA_REPLICA_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "fila/v1/cluster.pb.h"
#include "server/algorithms/cluster_clock.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/record.h"
#include "server/common/features.h"
#include "server/queue/outcome.h"
#include "server/replica/effects.h"
#include "server/replica/event.h"
#include "server/replica/options.h"

namespace fila::replica {

// What a node finds on its disk at start. `log` is synced. `applied` is how far the task state on disk is, and
// log.entries starts at or below applied.index + 1.
struct Recovered {
  RecoveredLog log;
  queue::AppliedState applied;
  Configuration configuration = {};                     // the newest applied one; no members: the formation
  std::vector<Entry> configs = {};                      // readable CONFIG entries after `applied`
  std::optional<uint32_t> kept_version = std::nullopt;  // as in Applied
};

// What others may see between steps: the node's services, and the simulator's checks.
struct View {
  v1::MemberRole role = v1::MEMBER_ROLE_BLANK;
  NodeId leader = kNoNode;     // the leader that serves, as far as this node knows
  std::string leader_address;  // that clients use; empty if unknown
  Epoch promised;              // in memory, may be ahead of the disk
  Epoch accepted;
  LogIndex last_index = 0;
  uint64_t last_hash = 0;
  LogIndex commit = 0;  // as known here, in `accepted`
  LogIndex applied = 0;
  LogIndex synced_last_index = 0;  // where the log on disk ends
  // Other nodes may still ask for entries from here on. As far as this node knows, all have those below.
  LogIndex wanted_from = 1;
  Epoch synced_promised;
  Epoch synced_accepted;
  bool serving = false;                 // leads, and its barrier is committed
  bool handed_over = false;             // serving, but has sent a HANDOVER: takes no new calls until it resumes
  bool in_section = false;              // inside the write section (rule 13)
  Epoch section_epoch;                  // the epoch of the permissions it has
  std::vector<NodeId> section_without;  // nodes that it did not wait for when it entered
  bool section_wanted = false;          // waiting to enter
  size_t calls_waiting = 0;             // client calls that wait for a leader (rule 19)
  size_t mail_kept = 0;                 // messages for nodes that can't be reached (rule 19)
  bool member = false;                  // this disk is in a committed configuration
  bool set_aside = false;               // its data may have another history, so it serves nothing (rule 21)
  uint64_t lamport = 0;
  ClusterClock clock;  // on the leader, cluster time itself; elsewhere, an estimate
  std::string cluster_id;
  OldestMember oldest;
  uint32_t reported_version = 0;      // the lowest apply version of all members; the oldest if one is not known
  bool caught_up = false;             // has applied what the leader had committed a moment ago
  ClockPair remembered_clocks;        // as in the metadata
  Configuration voters;               // the newest configuration known to be committed; no members while blank
  std::optional<CallEnd> sends_away;  // why it sends its callers away, if it does (rule 19)
  bool held_by_old_rules = false;     // it has held commands back from its leader, and would do so again
};

class Replica {
 public:
  Replica(Options options, Recovered recovered);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // The first Step of a process must be Drained. It starts the timers.
  Effects Step(const Now& now, Event event);

  View view() const;
  // For GetClusterStatus.
  v1::GetClusterStatusResponse ClusterStatus(const Now& now) const;
  // Since when `leader`, which this node has just lost, was of no use to it: because that leader failed, or the links
  // to a majority. `now` if neither did, as in a handover. Times are monotonic.
  absl::Time LeaderFailedSince(NodeId leader, absl::Time now) const;
  // The epochs of the log's last entries, oldest first. Fewer than `entries_max` if memory has no more.
  std::vector<Epoch> LastEpochs(size_t entries_max) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_REPLICA_H_
