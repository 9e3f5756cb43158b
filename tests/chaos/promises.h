// Checks what the clients of a chaos run saw of one task against the promises of protos/fila/v1/queue.proto. Pure.
//
// The checks use only what clients know. Calls overlap, and a call with an unknown outcome may take effect at any time
// after its start, or never.
#ifndef FILA_TESTS_CHAOS_PROMISES_H_
#define FILA_TESTS_CHAOS_PROMISES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"

namespace fila::chaos {

// kRenewal: by a node, for a stream. A client only hears of one that fails: the stream says that the lease is lost.
enum class Kind : uint8_t { kEnqueue, kDequeue, kAck, kNack, kExtend, kRenewal };

// What a client learns about the task from a call.
enum class Answer : uint8_t {
  kUnknown,     // the error leaves the outcome open
  kRefused,     // the error promises that nothing was done
  kDone,        // of a dequeue: the task was leased
  kDoneBefore,  // a duplicate, or ALREADY_DONE
  kConflict,    // of an enqueue: the id is taken by another payload
  kStaleLease,
  kNotFound,
};

// The part of a call that concerns one task.
struct Call {
  Kind kind = Kind::kEnqueue;
  Answer answer = Answer::kUnknown;
  int client = 0;
  int node = 0;           // the node called; 0: the client library chose it
  absl::Time start;       // of a dequeue that was repeated: of the first try
  absl::Time end;         // when the answer came
  uint64_t content = 0;   // enqueue, dequeue: a hash of queue and payload
  Epoch epoch;            // enqueue: the receipt's
  LogIndex index = 0;     // enqueue: the receipt's
  uint64_t token = 0;     // all but enqueue
  uint32_t attempt = 0;   // dequeue
  uint64_t request = 0;   // dequeue: the client's number for it; repeats have the same
  absl::Duration span;    // dequeue, extend: for how long the lease lasts; nack: the delay
  bool streamed = false;  // dequeue: the task came on a stream, which was opened at `start`
};

// "ack STALE_LEASE", and the whole call on one line.
std::string Gist(const Call& call);
std::string Describe(const Call& call);

struct Violation {
  std::string promise;
  std::string what;
};

// Whether every queue was emptied after the last call.
enum class Drain : uint8_t { kCompleted, kNotDone };

// How far cluster time may drift from the clients' clock during one lease.
inline constexpr absl::Duration kClockSlack = absl::Milliseconds(300);

// Returns each promise that the calls of one task prove broken. All leases must have the same duration. `restarts` are
// the times at which all nodes went down together: cluster time then starts again from a wall clock (rule 17), so
// leases may end early.
std::vector<Violation> FindViolations(const std::vector<Call>& calls, const std::vector<absl::Time>& restarts,
                                      Drain drain);

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_PROMISES_H_
