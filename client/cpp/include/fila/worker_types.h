// A worker's options, and the verdicts of its handlers. fila/worker.h includes this.
#ifndef FILA_WORKER_TYPES_H_
#define FILA_WORKER_TYPES_H_

#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/types.h"

namespace fila::client {

// The backoff of a queue without retry settings; the first attempt is 1. It starts at 100 ms and doubles up to 7
// minutes, so that 20 attempts span about an hour. Up to a quarter is added at random, so that tasks return apart.
absl::Duration RetryDelay(uint32_t attempt);

// As Verdict::delay: the queue's backoff. Until all nodes have 0.5.0, that is RetryDelay, which `settled` always sees.
inline constexpr absl::Duration kAutomaticDelay = absl::Nanoseconds(-1);

// The handler's decision about a task.
struct Verdict {
  enum class Kind {
    kAck,       // done
    kNack,      // failed: deliver it again after `delay`; counts as an attempt
    kNotBegun,  // deliver it again at once; does not count as an attempt
    kLeave,     // do nothing: it is delivered again when its lease expires
    // Too early: deliver it again after exactly `delay` (by default at once), and show `reason` meanwhile. Does not
    // count as an attempt. If the cluster refuses this until it is upgraded, the worker logs that and sends a kNack.
    kSnooze,
  };
  Kind kind = Kind::kAck;
  std::string reason = {};                 // for a nack: why it failed, for people; empty: the worker fills it in
  absl::Duration delay = kAutomaticDelay;  // for a nack; the queue's retry_delay can make it longer
  bool reject = false;                     // for a nack: the task can never succeed, so make it a dead letter
  std::string result = {};                 // for an ack: what the task produced, up to 64 KiB
  // For an ack: up to 1,000 next tasks. They are added if and only if this one ends. If one of them can never be added,
  // this task becomes a dead letter.
  std::vector<v1::EnqueueRequest> follow_ups = {};
  // For an ack: why the result is missing or incomplete, for whoever waits. The worker drops a result that is too
  // large, and says so here; the task is done all the same.
  std::string result_problem = {};
  // For a snooze: deliver no other task of its group during `delay` either. The worker starts no task until a node has
  // answered, and then returns those of the group that it has leased in advance.
  bool whole_group = false;
  // The handler has not worked on the task, so it counts neither as handled nor for WorkerOptions::tasks_max.
  bool passed_over = false;
  // For a nack: where it failed, or whatever is too long for `reason`. A node keeps 4 KiB, from its start and its end.
  std::string stack_trace = {};
};

// Why a handler was asked to stop.
enum class Interruption {
  kNone,
  kTimedOut,   // the task's time limit has passed
  kLeaseLost,  // the task was cancelled or released, or its lease has expired
};

// The node's answer to the ack or nack of a task. Release ffd9fe8 passed only its status, so it can be used like one.
struct Settlement {
  // Callable, so that both `settlement.status` and `settlement.status()` compile.
  struct Answer : absl::StatusOr<v1::AckStatus> {
    using StatusOr::StatusOr;
    Answer() = default;
    Answer(StatusOr answer) : StatusOr(std::move(answer)) {}
    const absl::Status& operator()() const { return status(); }
  };

  Answer status = v1::ACK_STATUS_OK;
  bool dead = false;  // after a nack: the task has used up its attempts and is a dead letter
  // If the attempt was over, the handler's verdict is not sent, and the status is STALE_LEASE. After a grace period,
  // this is kNone, and the worker's own nack replaces the verdict.
  Interruption interruption = Interruption::kNone;

  operator const absl::StatusOr<v1::AckStatus>&() const { return status; }
  bool ok() const { return status.ok(); }
  const v1::AckStatus& operator*() const { return *status; }
  const v1::AckStatus& value() const { return status.value(); }
  v1::AckStatus value_or(v1::AckStatus other) const { return status.value_or(other); }
};

// Called after each task with the node's answer to its ack or nack (OK for kLeave). One call at a time; must not
// block. The last parameter can also be a `const absl::StatusOr<v1::AckStatus>&`, as in release ffd9fe8.
struct SettledCallback : std::function<void(const v1::LeasedTask&, const Verdict&, const Settlement&)> {
  using function::function;
  using function::operator();
  SettledCallback() = default;
  SettledCallback(function settled) : function(std::move(settled)) {}
  template <std::convertible_to<absl::StatusOr<v1::AckStatus>> Status>
  void operator()(const v1::LeasedTask& task, const Verdict& verdict, const Status& status) const {
    (*this)(task, verdict, Settlement{.status = status});
  }
};

struct WorkerOptions {
  enum class WhenEmpty {
    kWaitOn,  // keep waiting until Stop
    kEnd,     // end when no task has come for `wait`
  };
  std::string queue = {};      // empty: "default"
  std::string worker_id = {};  // empty: the host and the process id
  int parallelism = 1;         // handlers that run at the same time
  // Tasks to lease in advance, beyond those that handlers can start at once. Other workers can't get them, so this only
  // pays off if a handler takes no longer than a dequeue. They go back if one has to wait for 10 s, or for 1% of its
  // time limit (at least 50 ms), or for 50 ms with no_reserve. The worker leases fewer if those two limits need that.
  // A last attempt is never prefetched.
  int prefetch = 0;
  int dequeues = 1;  // dequeues at the same time while the queue is full; with more than 1, tasks can come out of order
  absl::Duration lease_duration = absl::ZeroDuration();  // 0: the queue's, which is 30 s by default
  absl::Duration wait = absl::Seconds(20);               // how long to wait for a task
  uint64_t tasks_max = 0;                                // end after this many tasks; 0: no limit
  WhenEmpty when_empty = WhenEmpty::kWaitOn;
  // Gets a line for people when a handler throws, or a result, a follow-up task or a snooze is refused. Must not block.
  // Null: they go to stderr.
  std::function<void(const std::string&)> log = nullptr;
  // How long running handlers can go on after Stop, or after an error that ends the worker. Then those with a token
  // are asked to stop, and get one more second. Their tasks are ready again at once, and the attempts count.
  absl::Duration grace = absl::InfiniteDuration();
  // The worker ends with FAILED_PRECONDITION if it can do nothing but wait for handlers whose attempts have been over
  // for this long, with or without a token. It abandons them, and returns the tasks that have not begun. 0: never.
  // This needs a call of Wait, since nobody else would learn that the worker has ended.
  absl::Duration stuck_after = absl::Seconds(30);
};

}  // namespace fila::client

#endif  // FILA_WORKER_TYPES_H_
