// A worker's options, and the verdicts of its handlers. fila/worker.h includes this.
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_WORKER_TYPES_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_WORKER_TYPES_H_

#if __cplusplus <= 201703L
#error "Fila's worker needs C++20: compile with -std=c++20"
#endif

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "types.h"

namespace fila::client {

// The backoff of a queue without retry settings; the first attempt is 1. It starts at 100 ms and doubles up to 7
// minutes, so that 20 attempts span about an hour. Up to a quarter is added at random, so that tasks return apart.
absl::Duration RetryDelay(uint32_t attempt);

// As Verdict::delay: the queue's backoff.
inline constexpr absl::Duration kAutomaticDelay = absl::Nanoseconds(-1);

// The handler's decision about a task. Make one with Done, Retry, Reject, Snooze, NotBegun or Leave.
class Verdict {
 public:
  enum class Kind {
    kAck,       // done
    kNack,      // failed: deliver it again after `delay`; counts as an attempt
    kNotBegun,  // deliver it again at once; does not count as an attempt
    kLeave,     // do nothing: it is delivered again when its lease expires
    kSnooze,    // too early: deliver it again after exactly `delay`, and show `reason`; does not count as an attempt
  };

  // The task is done. `result` is for those who wait for it.
  static Verdict Done(std::string result = {}) {
    Verdict done(Kind::kAck);
    done.result = std::move(result);
    return done;
  }
  // The attempt has failed. The task is retried after the queue's backoff, or after at least `delay`.
  static Verdict Retry(std::string reason, absl::Duration delay = kAutomaticDelay) {
    return Verdict(Kind::kNack, std::move(reason), delay);
  }
  // The task can never succeed, and becomes a dead letter.
  static Verdict Reject(std::string reason) {
    Verdict rejected(Kind::kNack, std::move(reason));
    rejected.reject = true;
    return rejected;
  }
  // It is too early. The task waits for `delay`, and the attempt does not count.
  static Verdict Snooze(absl::Duration delay, std::string reason = {}) {
    return Verdict(Kind::kSnooze, std::move(reason), delay);
  }
  // The handler has not begun. The task is ready again at once, and the attempt does not count. Only the worker's
  // `settled` sees `reason`.
  static Verdict NotBegun(std::string reason = {}) { return Verdict(Kind::kNotBegun, std::move(reason)); }
  // The worker sends nothing, so the task is delivered again when its lease expires.
  static Verdict Leave() { return Verdict(Kind::kLeave); }

  // Adds one to `follow_ups`, as in `return Verdict::Done().Then("thumbnails", path);`.
  Verdict& Then(std::string_view queue, TaskOrPayload task) & {
    v1::EnqueueRequest& next = follow_ups.emplace_back();
    next.set_queue(std::string(queue));
    *next.mutable_task() = std::move(task.task);
    return *this;
  }
  Verdict Then(std::string_view queue, TaskOrPayload task) && { return std::move(Then(queue, std::move(task))); }

  // The functions above set these five, and `settled` can read them.
  Kind kind;
  std::string reason;       // for people; if a nack has none, the worker fills it in
  absl::Duration delay;     // of a snooze or a nack; the queue's retry_delay can make a nack's longer
  bool reject = false;      // for a nack: the task can never succeed, so make it a dead letter
  std::string result = {};  // for an ack: what the task produced, up to 64 KiB

  // For an ack: up to 1,000 next tasks. They are added if and only if this one ends. If one of them can never be added,
  // this task becomes a dead letter. Those without a trace context get this task's.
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

 private:
  explicit Verdict(Kind decided, std::string why = {}, absl::Duration pause = absl::ZeroDuration())
      : kind(decided), reason(std::move(why)), delay(pause) {}
};

// What a handler can get as its second parameter. Any thread can use it or a copy, at any time.
class Attempt {
 public:
  // For your tests: one that never asks to stop, or one that you control.
  Attempt() = default;
  Attempt(std::stop_token stop, std::function<void(v1::Progress)> report, std::stop_token stopping = {},
          std::function<absl::Status(std::string)> save = nullptr)
      : stop_(std::move(stop)), report_(std::move(report)), stopping_(std::move(stopping)), save_(std::move(save)) {}

  // Whether the handler should return: the time limit has passed, the task was cancelled or released, the lease was
  // lost, or the worker's grace period has ended. Its verdict no longer counts once it has seen that, or could have
  // through the token. Otherwise it has done all its work, so Done is sent even after a lost lease.
  bool stop_requested() const { return stop_.stop_requested() && stop_token().stop_requested(); }
  const std::stop_token& stop_token() const {
    *watched_ = true;
    return stop_;
  }

  // Says how far the task is; see Worker::ReportProgress. A `total` of 0 means unknown.
  void ReportProgress(uint64_t done, uint64_t total = 0, std::string note = {}) const {
    v1::Progress progress;
    progress.set_done(done);
    progress.set_total(total);
    progress.set_note(std::move(note));
    if (report_ != nullptr) report_(std::move(progress));
  }

  // Whether the worker has begun to stop. The handler can finish, or hand its task back with
  // Verdict::Snooze(absl::ZeroDuration()), which uses no attempt.
  bool worker_stopping() const { return stopping_.stop_requested(); }
  const std::stop_token& stopping_token() const { return stopping_; }

  // Saves where the task's next delivery should go on, as LeasedTask::checkpoint. Returns when a majority of the nodes
  // has it; while none answers, it tries for as long as the lease lasts. INVALID_ARGUMENT: it has more than
  // kCheckpointBytesMax. ABORTED: the lease has ended.
  absl::Status SaveCheckpoint(std::string checkpoint) const {
    return save_ == nullptr ? absl::OkStatus() : save_(std::move(checkpoint));
  }

 private:
  friend bool MayHaveStoppedEarly(const Attempt& attempt) {
    return attempt.stop_.stop_requested() && *attempt.watched_;
  }

  std::stop_token stop_;
  std::shared_ptr<std::atomic<bool>> watched_ = std::make_shared<std::atomic<bool>>(false);
  std::function<void(v1::Progress)> report_;
  std::stop_token stopping_;
  std::function<absl::Status(std::string)> save_;
};

// Why a handler was asked to stop.
enum class Interruption {
  kNone,
  kTimedOut,   // the task's time limit has passed
  kLeaseLost,  // the task was cancelled or released, or its lease has expired
};

// The node's answer to the ack or nack of a task.
struct Settlement {
  absl::StatusOr<v1::AckStatus> status = v1::ACK_STATUS_OK;
  bool dead = false;  // after a nack: the task has used up its attempts and is a dead letter
  // Why the handler's verdict was not sent; the status is then STALE_LEASE. It is kNone for Done after a lost lease,
  // which is sent, and after a grace period, when the worker's own nack replaces the verdict.
  Interruption interruption = Interruption::kNone;
};

// Called after each task with the node's answer to its ack or nack (OK for kLeave). One call at a time; must not block.
using SettledCallback = std::function<void(const v1::LeasedTask&, const Verdict&, const Settlement&)>;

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
  // Gets a line for people when a handler throws, or a result or a follow-up task is refused. Unless you pass
  // `settled`, also when a task fails, dies or loses its lease. Must not block. Null: they go to the client's log.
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

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_WORKER_TYPES_H_
