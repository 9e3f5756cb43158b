// The client calls on a node: those of its own clients, and those that other nodes forwarded to it. Pure.
#ifndef FILA_SERVER_REPLICA_CALLS_CALL_TABLE_H_
#define FILA_SERVER_REPLICA_CALLS_CALL_TABLE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/call.h"

namespace fila::replica {

// At these limits, new enqueues, dequeues and reads are refused; updates at twice as much.
inline constexpr size_t kCallsMax = 200'000;
inline constexpr uint64_t kCallBytesMax = uint64_t{256} << 20;

// A call with one small task takes about as much time as this many bytes of tasks in a batch.
inline constexpr uint64_t kCallWork = 4096;

// How long to keep trying to return leases that nobody will use. After that, they expire by themselves.
inline constexpr absl::Duration kReleaseFor = absl::Seconds(60);

// How many answered dequeues to remember, so that a repeated answer does not release leases that a client has.
inline constexpr size_t kAnsweredDequeuesKept = 10'000;

// Outcomes that come without a log entry.
CallOutcome Ended(CallEnd end);
CallOutcome NothingReady();  // for a dequeue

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
  uint64_t asked_in_round = 0;  // the ClientCalls::serving_round_ in which it counts as asked; 0: it does not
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

struct Call {
  enum class State : uint8_t {
    kWaiting,     // for a leader, or to be admitted by this one
    kForSection,  // on a follower in classic mode: until its node enters the write section
    kForwarded,   // sent to the leader
    kParked,      // a dequeue on the leader: until a task is ready
    kAdmitted,    // on the leader: for the next batch
    kProposed,    // in the log
    kConfirming   // a read: for the quorum, then until its index is applied; a transfer: in progress
  };

  CallNumber number = 0;    // set by CallTable::Add
  NodeId origin = kNoNode;  // the node that forwarded it; kNoNode: it is from this node's own client
  uint64_t id = 0;          // the ticket, or the forwarder's number; unique for each origin
  std::variant<WriteCall, DequeueCall, ReadCall, TransferCall> request;
  CommandClass command_class = CommandClass::kFollowUp;
  std::string command;  // serialised; kept until the call ends, because it may have to be sent again
  absl::Time wait_until = absl::InfiniteFuture();
  absl::Time deadline = absl::InfiniteFuture();

  State state = State::kWaiting;  // only CallTable::Move changes it
  absl::Time arrived_at;
  absl::Time forwarded_at = absl::InfinitePast();
  NodeId forwarded_to = kNoNode;
  bool may_be_logged = false;  // it can now only succeed or end as kUnknown
  bool in_doubt = false;       // may_be_logged before the last attempt, which is all that a refusal covers
  bool cancelled = false;      // nobody waits for the answer; leases that it still gets are released
  bool withdrawn = false;      // cancelled by its forwarder, which waits to hear that it has ended
  bool large = false;          // an enqueue that smaller calls can pass
  bool crowded = false;        // an enqueue behind many bytes for its queue; on a full link, it counts as large
  bool stays = false;          // waits for a leader until its deadline
  uint64_t bytes = 0;          // counts towards kCallBytesMax
  uint64_t work = 0;           // for an enqueue: its share of CallTable::enqueue_work

  // The request if it has this type, else null.
  WriteCall* write() { return std::get_if<WriteCall>(&request); }
  DequeueCall* dequeue() { return std::get_if<DequeueCall>(&request); }
  ReadCall* read() { return std::get_if<ReadCall>(&request); }
};

// The newest answers to dequeues. A call that was sent several times may get several answers. They contain either the
// leases that its client has, or others, which must be released. Not thread-safe.
class AnsweredDequeues {
 public:
  void Remember(uint64_t id, const storage::v1::LeaseOutcome& leases);
  // Whether the client of call `id` was given these leases.
  bool Gave(uint64_t id, const storage::v1::LeaseOutcome& leases) const;

 private:
  std::map<uint64_t, uint64_t> first_tokens_;  // by call
  std::deque<uint64_t> order_;
};

// Not thread-safe. Pointers to a Call are valid until it is erased.
class CallTable {
 public:
  bool empty() const { return calls_.empty(); }
  bool HasRoomFor(CommandClass command_class) const;
  // The unfinished enqueues, as bytes of tasks plus kCallWork for each call.
  uint64_t enqueue_work() const { return enqueue_work_; }
  uint64_t large_work() const { return large_work_; }  // the part of large ones
  uint64_t crowded_work() const { return crowded_work_; }
  // Rule 24: many small enqueues fill a link as a large one does. Whether this is one, and its queue's exceed `bytes`.
  bool IsCrowded(const Call& call, uint64_t bytes) const;

  // Adds the call in state kWaiting.
  Call& Add(Call call);
  // Null if the call has ended.
  Call* Find(CallNumber number);
  Call* Find(NodeId origin, uint64_t id);
  void Move(Call* call, Call::State state);
  void Erase(Call& call);

  // The calls in state kWaiting, oldest first. Moving a call changes this set.
  const std::set<CallNumber>& waiting() const { return waiting_; }
  // The oldest dequeue that is parked for `queue`, from this number on; null if there is none.
  Call* OldestParked(const std::string& queue, CallNumber from = 0);

  // Lets TakeDue return the call at wait_until too.
  void WatchWait(const Call& call) { due_.emplace(call.wait_until, call.number); }
  // Sets a later deadline.
  void Postpone(Call* call, absl::Time deadline);
  // Returns the calls whose deadline, or watched wait_until, has passed. Each time is reported once.
  std::vector<CallNumber> TakeDue(absl::Time now);
  absl::Time next_due() const { return due_.empty() ? absl::InfiniteFuture() : due_.begin()->first; }

  // In order of arrival. The callback must not add or erase.
  template <typename F>
  void ForEach(F&& f) {
    for (auto& [number, call] : calls_) f(call);
  }

 private:
  void LeaveState(Call& call);

  std::map<CallNumber, Call> calls_;
  std::map<std::pair<NodeId, uint64_t>, CallNumber> numbers_;
  std::set<CallNumber> waiting_;
  std::map<std::string, std::set<CallNumber>> parked_;  // by queue
  std::set<std::pair<absl::Time, CallNumber>> due_;
  CallNumber last_number_ = 0;
  uint64_t bytes_ = 0;
  uint64_t enqueue_work_ = 0;
  uint64_t large_work_ = 0;
  uint64_t crowded_work_ = 0;
  std::map<std::string, uint64_t, std::less<>> queue_bytes_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_CALLS_CALL_TABLE_H_
