// A client's call, as the layers pass it on, and its outcome.
#ifndef FILA_SERVER_COMMON_TASKS_CALL_H_
#define FILA_SERVER_COMMON_TASKS_CALL_H_

#include <cstdint>

#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"

namespace fila {

// Identifies a waiting call of this process. Never 0.
using Ticket = uint64_t;

// Classes of calls with different rules for admission.
enum class CommandClass : uint8_t {
  kNewWork,        // enqueues, dequeues and reads: under load, refused first; enqueues also when disk is low
  kFollowUp,       // acks, nacks, extensions, releases and redrives: have twice as much room, so that work can finish
  kReplaceMember,  // admits a new disk: not a Command, but a serialized fila.storage.v1.ReplaceMember
  kChangeMember,   // adds or removes a voter: a serialized fila.storage.v1.ChangeMember
};

// How a call ended.
enum class CallEnd : uint8_t {
  kDone,        // committed and applied; see the result
  kNoLeader,    // no leader was found in time; nothing was done
  kOverloaded,  // too many calls are waiting; nothing was done
  kDiskLow,     // free disk is low on too many nodes; nothing was done
  kStopping,    // the node is stopping; nothing was done
  kNoSuchNode,  // the target of a transfer is not a member; nothing was done
  kNotReady,    // the target of a transfer can't lead now, or did not take over in time; the leader stays
  kRestoring,   // the cluster is being restored from a snapshot; nothing was done yet, but a late copy may still be
  kUnknown,     // the deadline passed after the call was sent to the log; it may or may not be done
  kLeaderLost,  // the same, but the node gave up before the deadline, because it has no leader
  kSetAside,    // the node is set aside; nothing was done
  kOldRules,    // the leader still follows the rules of an earlier release; nothing was done
};

struct CallOutcome {
  CallEnd end = CallEnd::kDone;
  storage::v1::CommandResult result;  // for a command or dequeue that is kDone
  LogIndex read_index = 0;            // for a linearizable read that is kDone: this node has applied it
  uint64_t lamport = 0;               // above the call's own
};

// Why a node has no task state to read. If it answered anyway, callers would take their tasks for lost.
enum class NoData : uint8_t {
  kRestoring,   // a snapshot is to be restored, and is not all there
  kNothingYet,  // the node has applied no entry: its disk is new or wiped, and it has met no leader
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_CALL_H_
