// Sends a leader's log and commit index to its followers: new entries in PREPAREs (rule "Prepare"), and older ones in
// SYNCs (rule "Bringing the others in step"). Pure.
//
// It only reads the log. The Replica appends to it, checks the epoch of each message, and decides what is committed.
//
// The fastest followers that make a quorum get each entry at once. The others are spare: they get entries less often,
// in larger messages, which saves them syncs and the leader work. A commit index travels with the next PREPARE or
// heartbeat, and is sent alone only if neither leaves in time.
#ifndef FILA_SERVER_REPLICA_REPLICATION_REPLICATOR_H_
#define FILA_SERVER_REPLICA_REPLICATION_REPLICATOR_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/algorithms/cluster_clock.h"
#include "server/common/consensus/log_entry.h"
#include "server/replica/links/links.h"
#include "server/replica/log/log.h"
#include "server/replica/log/pending_reads.h"
#include "server/replica/replication/progress.h"
#include "server/replica/state/core_state.h"
#include "server/replica/step_context.h"

namespace fila::replica {

// What a Replicator asks of the Replica.
class ReplicatorHost {
 public:
  virtual ~ReplicatorHost() = default;

  virtual size_t Quorum() const = 0;
  // Whether the peer, with its current disk, counts in quorums.
  virtual bool Counts(NodeId peer) const = 0;
  // Begins to read entries from the journal, up to index `to`. Returns the number of the request.
  virtual uint64_t RequestRead(PendingRead pending, LogIndex to, uint64_t bytes_max) = 0;
};

// Owns the Progress of every peer. Each NodeId must be one of the options' other members, or added by AddPeer. Not
// thread-safe.
// Invariants: it sends only while this node leads. No stream is ahead of the log.
class Replicator {
 public:
  // The parts of the Replica that it works with. All must outlive it.
  struct Sources {
    const StepContext& step;
    ReplicatorHost& host;
    Links& links;
    const Role& role;
    const Log& log;
    const LogIndex& commit;
    const PendingReads& reads;
    const ClusterClock& clock;
  };
  // A handover waits until its target has the whole log, so no follower gets the long waits of light load then.
  enum class Pace : uint8_t { kNormal, kHandover };
  enum class SyncOutcome : uint8_t {
    kHandled,       // answered, being read from the journal, or in need of no answer
    kOtherHistory,  // the follower's hash differs from this log's, so it gets nothing
  };

  explicit Replicator(const Sources& sources);

  // In any role.

  void AddPeer(NodeId peer) { followers_.try_emplace(peer); }
  const Progress& progress(NodeId peer) const { return followers_.at(peer); }
  // This node begins to lead. Every follower is probed.
  void BeginEpoch();
  void OnSteppedDown() { wake_at_ = absl::InfiniteFuture(); }
  // Messages in flight to the peer may be lost. It gets no entries until it says where its log ends.
  void Probe(NodeId peer) { followers_.at(peer).BecomeProbe(); }
  // The peer has forwarded a call, so its clients may soon read its task state.
  void OnForward(NodeId from, const peer::v1::Forward& forward);
  // The journal has answered a read for a SYNC. Returns false if the peer no longer waits for this one.
  [[nodiscard]] bool FinishRead(NodeId peer, uint64_t request) { return followers_.at(peer).FinishRead(request); }
  // As in Progress.
  [[nodiscard]] bool NoteUnreadable(NodeId peer, LogIndex index) { return followers_.at(peer).NoteUnreadable(index); }
  // When a message that SendDue has put off is due.
  absl::Time wake_at() const { return wake_at_; }

  // Only while this node leads.

  // The follower has synced this log up to `last_index`. The caller has checked that the log has this entry, with the
  // follower's hash. The report may be late or repeated.
  void OnPrepared(NodeId from, LogIndex last_index);
  // The request must be for this epoch. Its other fields may hold anything.
  [[nodiscard]] SyncOutcome OnSyncRequest(NodeId from, const peer::v1::SyncRequest& request);
  // The first SYNC of an epoch, to a node that has promised it: the entries after that node's commit index.
  void SendFirstSync(NodeId to, LogIndex commit);
  // Sends consecutive entries in parts, or one empty part if there are none. `base_hash` is the hash before them, and
  // `stage_base` is as in the request.
  void SendSync(NodeId to, LogIndex stage_base, uint64_t base_hash, const std::vector<Entry>& entries);
  // The commit index has moved on from `previous`.
  void OnCommitAdvanced(LogIndex previous);
  void OnHeartbeatSent(NodeId to, LogIndex commit) { followers_.at(to).OnCommitSent(commit); }
  // Sends the entries and commit indexes that are due. Call it after each change, and at wake_at().
  void SendDue(Pace pace);

 private:
  const Leadership& leadership() const;
  // Whether a follower whose log ends at `last_index` lacks only a few entries, all in memory.
  bool CanStreamAfter(LogIndex last_index) const;
  SyncOutcome ServeSync(NodeId to, LogIndex stage_base, LogIndex base, uint64_t base_hash);
  bool IsUrgent(const Progress& follower, Pace pace) const;
  absl::Time PrepareDueAt(NodeId id, const Progress& follower, Pace pace) const;
  bool HasLightLoad(const Progress& follower) const;
  absl::Time CommitDueAt(const Progress& follower, Pace pace) const;
  // A PREPARE with the commit index, and no entries yet.
  peer::v1::Envelope NewPrepare() const;
  void SendEntries(NodeId to, Progress& follower);
  void SendCommit(NodeId to, Progress& follower);

  const Options& options_;
  const Now& now_;
  ReplicatorHost& host_;
  Links& links_;
  const Role& role_;
  const Log& log_;
  const LogIndex& commit_;
  const PendingReads& reads_;
  const ClusterClock& clock_;

  std::map<NodeId, Progress> followers_;
  absl::Time wake_at_ = absl::InfiniteFuture();
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_REPLICATION_REPLICATOR_H_
