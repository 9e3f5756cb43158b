// Everything that can happen to a Replica. Plain values.
#ifndef FILA_SERVER_REPLICA_EVENT_H_
#define FILA_SERVER_REPLICA_EVENT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"
#include "server/common/consensus/peer_answer.h"
#include "server/common/consensus/peer_traffic.h"
#include "server/common/tasks/call.h"
#include "server/queue/outcome.h"

namespace fila::replica {

// The time of a step. `monotonic` never goes back within a process; its zero is arbitrary. `wall` only tells how much
// time passed while all nodes were stopped (rule 17), and serves to show people the difference between the two.
struct Now {
  absl::Time monotonic;
  absl::Time wall;
};

// A message from a peer. The transport has checked its source; for a ROUTE, that is the last relay.
struct PeerMessage {
  peer::v1::Envelope envelope;
};

// The stream to a peer is open, and its Hello was checked.
struct PeerConnected {
  NodeId peer;
  std::string advertised_address;  // host:port that the peer's clients use
};

// The stream to a peer broke. The transport reopens it.
struct PeerDisconnected {
  NodeId peer;
};

// The peer refused an attempt to reopen the stream: nothing listens at its address.
struct PeerRefusedConnection {
  NodeId peer;
};

// What a listed peer without a stream has said about itself (rule 21). Comes again and again while there is no stream.
using PeerAnswered = PeerAnswer;

// A client's command. The reply carries the same ticket.
struct SubmitCommand {
  Ticket ticket = 0;
  CommandClass command_class = CommandClass::kNewWork;
  std::string command;  // a serialised fila.storage.v1.Command
  absl::Time deadline;  // monotonic
  uint64_t lamport = 0;
  bool stays = false;  // it waits for a leader until its deadline, even if callers are sent away (rule 19)
};

// A client's dequeue. It is answered with leases as soon as tasks are ready, or with none at `wait_until`.
struct SubmitDequeue {
  Ticket ticket = 0;
  storage::v1::LeaseCommand lease;
  absl::Time wait_until;  // monotonic
  absl::Time deadline;    // monotonic
  uint64_t lamport = 0;
};

// A client's linearizable read. The reply means that this node's state may now be read.
struct SubmitRead {
  Ticket ticket = 0;
  absl::Time deadline;  // monotonic
  uint64_t lamport = 0;
};

// An operator wants another node to lead: `target`, or for kNoNode the highest other node that is ready. The reply
// comes once it leads.
struct SubmitTransfer {
  Ticket ticket = 0;
  NodeId target = kNoNode;
  absl::Time deadline;  // monotonic
  uint64_t lamport = 0;
};

// The client of a call is gone, so there will be no reply. If a dequeue still gets leases, they are released.
struct CancelCall {
  Ticket ticket = 0;
};

// Every record up to this position is on disk.
struct JournalSynced {
  uint64_t position = 0;
};

// Answers a ReadLog: consecutive entries starting at `from`, as many as fit. Stops before a faulty one.
struct LogRead {
  uint64_t request = 0;
  std::vector<Entry> entries;
  LogIndex first_index = 1;  // the journal no longer has the entries below
};

// Every ApplyEntry up to this index is applied.
struct Applied {
  queue::AppliedState state;
  std::vector<queue::EntryResult> results;
  queue::Hints hints;
  // No later batch follows older rules than this apply version. The simulator does not report it.
  std::optional<uint32_t> kept_version = std::nullopt;
};

// Answers a CopyState effect.
struct StateCopied {
  struct Copy {
    queue::AppliedState state;
    Configuration configuration;  // the newest applied one; no members: the formation
  };

  uint64_t request = 0;
  std::optional<Copy> copy;  // complete and on disk; empty: failed, may be retried
  uint64_t lacks_bytes = 0;  // if it failed for lack of disk space: about how much more must be free
};

// Answers an InstallState. The copy is now this node's task state.
struct StateInstalled {
  queue::AppliedState state;
};

// This node's task state differs from that of the others. Replace it with a copy.
struct ReplaceState {};

// This node can't read a part of its task state. It holds until StateInstalled.
struct StateDamaged {
  bool unusable = false;  // entries are no longer applied: Applied does not come
};

// The state of this node's disk has changed.
struct DiskSpace {
  bool low = false;                // less than min_free_disk is free
  bool critical = false;           // implies `low`: the rest is needed to free space
  uint64_t store_lacks_bytes = 0;  // as in Heartbeat

  friend bool operator==(const DiskSpace&, const DiskSpace&) = default;
};

// The store can't write as fast as entries are applied, or has caught up again.
struct StoreLag {
  bool behind = false;
};

// Why this node can't use its changed certificates or auth file, in words. Replaces the last list. Only for the status.
struct ReloadProblems {
  std::vector<std::string> problems;
};

// All events in the inbox are handled, or the time Effects::wake_at has come. The waiting commands now form a batch.
struct Drained {};

// The process will stop soon. From now on this node can't become leader, and if it leads, it hands over. The reply
// comes once another node leads, at the deadline, or at once if there is nothing to wait for. The node handles calls
// until Stop. Comes at most once.
struct Leave {
  Ticket ticket = 0;
  absl::Time deadline;  // monotonic
};

// The process is stopping. Take no more calls.
struct Stop {};

using Event = std::variant<PeerMessage, PeerConnected, PeerDisconnected, PeerRefusedConnection, SubmitCommand,
                           SubmitDequeue, SubmitRead, SubmitTransfer, CancelCall, JournalSynced, LogRead, Applied,
                           StateCopied, StateInstalled, ReplaceState, DiskSpace, Drained, Leave, Stop, StateDamaged,
                           StoreLag, PeerAnswered, PeerTraffic, ReloadProblems>;

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_EVENT_H_
