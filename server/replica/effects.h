// Everything that a Replica wants done, in the order in which it must be done. Plain values.
#ifndef FILA_SERVER_REPLICA_EFFECTS_H_
#define FILA_SERVER_REPLICA_EFFECTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "fila/peer/v1/peer.pb.h"
#include "server/common/consensus/record.h"
#include "server/common/tasks/call.h"

namespace fila::replica {

// The answer to a call.
struct Reply {
  Ticket ticket = 0;
  CallOutcome outcome;
};

// An entry to apply. Entries come in index order, each once in the life of a process.
struct ApplyEntry {
  Entry entry;
  bool results_wanted = false;
};

// Reads entries from the journal. Always answered by LogRead.
struct ReadLog {
  uint64_t request = 0;
  LogIndex from = 0;
  LogIndex to = 0;         // inclusive
  uint64_t bytes_max = 0;  // of bodies; the first entry comes regardless of its size
};

// Copies the task state of `source` and stores it next to this node's own. Always answered by StateCopied. Drops an
// earlier copy that was not installed.
struct CopyState {
  uint64_t request = 0;
  NodeId source = kNoNode;
};

// Atomically replaces this node's task state with the copy, once everything in `apply` so far is applied. Answered by
// StateInstalled. After a crash in between, the node installs the copy when it starts (record.h).
struct InstallState {
  uint64_t request = 0;
};

// A protocol event for people to read: `event key=value …`.
struct TraceEvent {
  std::string text;
  uint64_t lamport = 0;  // Lamport time of the event
};

struct Effects {
  std::vector<PositionedRecord> append;    // 1. for the journal; JournalSynced reports the sync
  std::vector<peer::v1::Envelope> send;    // 2. claims nothing that is not yet synced
  std::vector<Reply> reply;                // 3.
  std::vector<ApplyEntry> apply;           // 4. committed, and synced here; answered by Applied
  std::vector<ReadLog> read;               // 5. answered by LogRead
  std::vector<CopyState> copy;             // 6. at most one
  std::vector<InstallState> install;       // 7. at most one; no `apply` follows until it is answered
  std::vector<TraceEvent> trace;           // 8.
  std::optional<absl::Time> wake_at;       // 9. monotonic: call Step(Drained) no later than this
  std::optional<Incarnation> incarnation;  // rule 14: the disk's new one; reopen all streams with it, before `send`
  std::optional<std::map<NodeId, std::string>>
      peers;                                   // rule 22: whom to talk to from now on, by address, before `send`
  uint64_t received_lamport = 0;               // for information: Lamport time of receiving the PeerMessage; 0: none
  std::vector<uint32_t> batch_calls;           // for information: calls per proposed batch
  std::optional<absl::Duration> section_wait;  // for information: how long entering the write section took
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_EFFECTS_H_
