// One client call on a node: what it asks for, and the states that it passes. call.cc has the legal transitions. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_CALL_H_
#define FILA_SERVER_REPLICA_CALLS_CALL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/call.h"
#include "server/replica/calls/command_summary.h"

namespace fila::replica {

// Identifies a call on this node, in order of arrival. Never 0.
using CallNumber = uint64_t;

// The kinds of requests. A command for the log:
struct WriteCall {
  bool in_section = false;  // its node was in the write section when it sent this
  bool own = false;         // this node's own release: retried until done, with nobody to answer
};

// A dequeue:
struct DequeueCall {
  storage::v1::LeaseCommand lease;
  bool may_repeat = false;      // an earlier attempt may have leases already: look for them
  bool withheld = false;        // it has got leases before that were too old to deliver
  uint64_t asked_in_round = 0;  // the round of the epoch in which LeasePlanner counts it as asked; 0: it does not
  // The leader knows all tasks that were ready when it admitted the call, once it has applied `commit` and a quorum has
  // answered so many read rounds.
  LogIndex commit = 0;
  uint64_t read_rounds = 0;
};

// A linearizable read:
struct ReadCall {
  std::optional<LogIndex> index;  // must be applied before the read; set once a quorum has answered
};

// A transfer of leadership:
struct TransferCall {
  NodeId to = kNoNode;  // kNoNode: the best node
  Epoch from;           // if `to` is kNoNode: the epoch that must end
};

// A call can end in any state.
enum class CallState : uint8_t {
  kWaiting,     // for a leader, or to be admitted by this one
  kForSection,  // on a follower in classic mode: until its node enters the write section
  kForwarded,   // sent to the leader
  kParked,      // a dequeue on the leader: until a task is ready
  kAdmitted,    // on the leader: for the next batch
  kProposed,    // in the log
  kConfirming,  // a read: for the quorum, then until its index is applied; a transfer: in progress
};

// A call's share of the node's load. LoadLimit sets the flags, and CallTable the numbers.
struct CallLoad {
  bool large = false;    // an enqueue that smaller calls can pass
  bool crowded = false;  // an enqueue behind many bytes for its queue; on a full link, it counts as large
  uint64_t bytes = 0;    // counts towards kCallBytesMax
  uint64_t work = 0;     // for an enqueue: its share of CallTable::enqueue_work
};

// The last time that a call was sent to a leader.
struct LastForward {
  absl::Time at = absl::InfinitePast();
  NodeId to = kNoNode;
  bool in_doubt = false;  // the call may have been logged before. A refusal covers only this attempt
};

struct Call {
  CallNumber number = 0;    // set by CallTable::Add
  NodeId origin = kNoNode;  // the node that forwarded it; kNoNode: it is from this node's own client
  uint64_t id = 0;          // the ticket, or the forwarder's number; unique for each origin
  std::variant<WriteCall, DequeueCall, ReadCall, TransferCall> request;
  CommandClass command_class = CommandClass::kFollowUp;
  std::string command;  // serialised; kept until the call ends, because it may have to be sent again
  CommandSummary summary;
  absl::Time arrived_at;
  absl::Time wait_until = absl::InfiniteFuture();
  absl::Time deadline = absl::InfiniteFuture();

  CallState state = CallState::kWaiting;  // only CallTable::Move changes it
  CallLoad load;
  LastForward forward;
  bool may_be_logged = false;  // it can now only succeed or end as kUnknown
  bool cancelled = false;      // nobody waits for the answer; leases that it still gets are released
  bool withdrawn = false;      // cancelled by its forwarder, which waits to hear that it has ended
  bool stays = false;          // waits for a leader until its deadline

  // The request if it has this type, else null.
  WriteCall* write() { return std::get_if<WriteCall>(&request); }
  const WriteCall* write() const { return std::get_if<WriteCall>(&request); }
  DequeueCall* dequeue() { return std::get_if<DequeueCall>(&request); }
  const DequeueCall* dequeue() const { return std::get_if<DequeueCall>(&request); }
  ReadCall* read() { return std::get_if<ReadCall>(&request); }
  TransferCall* transfer() { return std::get_if<TransferCall>(&request); }

  // Not forwarded by another node.
  bool is_local() const { return origin == kNoNode; }
  bool is_enqueue() const { return write() != nullptr && command_class == CommandClass::kNewWork; }
  bool changes_members() const {
    return command_class == CommandClass::kReplaceMember || command_class == CommandClass::kChangeMember;
  }
  // Whether the task state applies it for a client of this node.
  bool is_command_of_client() const {
    return is_local() && (write() != nullptr ? !write()->own && !changes_members() : dequeue() != nullptr);
  }
  // Whether it has gone to the leader or into the log, where it may take effect whatever this node does.
  bool in_flight() const { return state == CallState::kForwarded || state == CallState::kProposed; }
};

// Whether a call of this kind may go from its state to `next`.
bool MayMove(const Call& call, CallState next);

// Outcomes that come without a log entry.
CallOutcome Ended(CallEnd end);
CallOutcome NothingReady();  // for a dequeue

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_CALL_H_
