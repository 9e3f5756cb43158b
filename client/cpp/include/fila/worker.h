// Runs a handler for each task of a queue. The worker leases tasks, extends their leases while the handler runs, and
// acknowledges or returns each task as the handler decides.
//
//   const auto handle = [](const v1::LeasedTask& task) { SendEmail(task.payload()); return Verdict{}; };
//   Worker worker(client, {.queue = "emails"}, handle, nullptr);
//   const absl::Status ended = worker.Wait();
//
// A handler that can take long should have a std::stop_token as its second parameter. The token asks it to stop when
// the attempt is over: its time limit has passed, the task was cancelled or released, or the lease was lost. It
// also does so when the worker's grace period ends.
//
// The worker *abandons* a handler that is still running after WorkerOptions::grace or stuck_after: Wait and the
// destructor return, although its thread goes on. The function object and its task stay valid. But whatever else it
// uses, the worker and the client included, must not be destroyed under it. So end the program without destructors:
//
//   if (worker.abandoned() > 0) std::quick_exit(ended.ok() ? 0 : 1);
#ifndef FILA_WORKER_H_
#define FILA_WORKER_H_

#include <chrono>
#include <concepts>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fila/client.h"

namespace fila::client {

class HandlerThread;
class LeaseKeeper;
class PendingCalls;
class Settler;
class ShortReserve;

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

// Starts in its constructor. Thread-safe. The client must outlive it.
class Worker {
 public:
  // Runs on the worker's threads, up to `parallelism` at the same time. It may take long and block. If it throws,
  // the task is retried after the queue's backoff, with the exception as the reason.
  using Handler = std::function<Verdict(const v1::LeasedTask&)>;
  using StoppableHandler = std::function<Verdict(const v1::LeasedTask&, std::stop_token)>;
  // Called after each task with the node's answer to its ack or nack (OK for kLeave). One call at a time; must not
  // block. The last parameter can also be a `const absl::StatusOr<v1::AckStatus>&`, as in release ffd9fe8.
  struct Settled : std::function<void(const v1::LeasedTask&, const Verdict&, const Settlement&)> {
    using function::function;
    using function::operator();
    Settled() = default;
    Settled(function settled) : function(std::move(settled)) {}
    template <std::convertible_to<absl::StatusOr<v1::AckStatus>> Status>
    void operator()(const v1::LeasedTask& task, const Verdict& verdict, const Status& status) const {
      (*this)(task, verdict, Settlement{.status = status});
    }
  };

  Worker(Client& client, WorkerOptions options, Handler handler, Settled settled);
  // For a handler that needs a stop token. The worker can't end a thread: it is busy until the handler returns.
  template <std::convertible_to<StoppableHandler> Function>
  requires(!std::convertible_to<Function, Handler>)
      Worker(Client& client, WorkerOptions options, Function handler, Settled settled)
      : Worker(client, std::move(options), nullptr, std::move(handler), std::move(settled)) {}
  ~Worker();  // calls Stop, and waits for the end
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // For handlers: says how far `task` is, for GetTask to show. Returns at once, so call it as often as you like. The
  // newest report travels with an extension of the lease, about once a second at most, and with a nack.
  void ReportProgress(const v1::LeasedTask& task, v1::Progress progress);

  // Takes no tasks until Resume, and returns those that no handler has started. Running handlers go on. Both return at
  // once, and can be repeated; handlers can call them too. Resume does not undo Stop.
  void Pause();
  void Resume();
  // While paused, takes one task and stays paused. Until that task has come, Pause undoes this, and repeating it does
  // nothing.
  void TakeOne();

  // Stops taking tasks. Running handlers finish, within WorkerOptions::grace. Leased tasks that no handler has started
  // are returned, and their attempts don't count. While no node answers, the worker tries that for 5 s. It tries to
  // deliver verdicts until the grace period ends, or for a minute if there is none. Stop itself returns at once;
  // handlers and `settled` can call it too.
  void Stop();
  // Stops trying to return tasks that could not be returned so far. After Stop, also ends the grace period, if
  // there is one.
  void Hurry();

  // Waits until the worker has ended and every task is settled. Returns OK, or the error that ended the worker. With
  // kWaitOn, that is an error that retrying can't fix, or UNAVAILABLE if it stopped without delivering an ack.
  absl::Status Wait();

  // Tasks for which a handler was started.
  uint64_t handled() const;
  // Tasks that were leased and returned without starting a handler.
  uint64_t returned() const;
  uint64_t given_back() const { return returned(); }  // its name in release ffd9fe8
  // Tasks that could not be returned. They are delivered again when their leases expire.
  uint64_t left_leased() const;
  // Abandoned handlers that are still running.
  uint64_t abandoned() const;

 private:
  friend struct WorkerTestPeer;

  using Lock = std::unique_lock<std::mutex>;
  using TimePoint = std::chrono::steady_clock::time_point;

  // One of the handlers is null.
  Worker(Client& client, WorkerOptions options, Handler handler, StoppableHandler stoppable, Settled settled);

  void HandleTasks(HandlerThread& self);
  void EndAttempt(v1::LeasedTask task, Verdict verdict, Interruption interruption, Lock& lock);
  void Poll(Lock& lock);
  std::optional<v1::DequeueRequest> NextPoll() const;
  void OnTasks(uint64_t poll, uint32_t asked, uint32_t prefetch, absl::StatusOr<v1::DequeueResponse> response);
  void Keep(uint64_t poll, v1::DequeueResponse& response, Lock& lock);
  void OnNoTasks(uint64_t poll, uint32_t slots, const absl::StatusOr<v1::DequeueResponse>& response);
  bool GivesUp(const absl::Status& failure) const;
  void OnSettled(const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement);
  bool MayBegin() const;
  void ReturnOverdueTasks(Lock& lock);
  void ReturnLateReserve(Lock& lock);
  void ReturnReadyTasks(Lock& lock);
  void ReturnTasks(const std::deque<v1::LeasedTask>& tasks, Lock& lock);
  void ReturnLeases(const v1::NackRequest& request);
  void LeaveUnsettled();
  void NotifyIfEnded();
  bool Ended() const;

  // These are in worker_stop.cc.
  static Verdict StoppedVerdict();
  void Fail(absl::Status failure);
  void StartGrace(absl::Duration grace);
  void Drop(Lock& lock);
  void WatchHandlers();
  void WatchSettlements();
  TimePoint StuckAt() const;
  void EndAsStuck(Lock& lock);
  void EndGrace(Lock& lock);
  void AbandonHandlers(Lock& lock);

  Client& client_;
  const WorkerOptions options_;
  const bool stoppable_;  // the handler takes a token
  const Settled settled_;

  mutable std::mutex mutex_;
  std::condition_variable ready_changed_;  // for idle handlers
  std::condition_variable ended_;
  std::condition_variable watchdog_wake_;
  bool stopping_ = false;  // take no more tasks
  bool dropping_ = false;  // return tasks that no handler has started
  bool paused_ = false;
  bool takes_one_ = false;  // although it is paused
  int group_snoozes_ = 0;   // unanswered snoozes of whole groups
  bool hurried_ = false;
  bool awaited_ = false;  // Wait was called
  absl::Status failure_;
  std::deque<v1::LeasedTask> ready_;
  std::map<uint64_t, CancelCall> polls_;  // unfinished dequeues; null while one is starting
  uint64_t last_poll_ = 0;
  // Dequeues up to this one began before the reserve went back, so their tasks would overtake it.
  uint64_t last_outdated_poll_ = 0;
  const std::unique_ptr<ShortReserve> short_reserve_;
  uint64_t asked_ = 0;        // the most tasks that the dequeues in polls_ can return
  bool flowing_ = false;      // the last dequeue returned as many tasks as it asked for
  bool awaits_slot_ = false;  // prefetching is of no use until a slot is free
  uint64_t taken_ = 0;        // tasks that count against tasks_max
  uint64_t handled_ = 0;
  uint64_t returned_ = 0;
  uint64_t left_leased_ = 0;
  int running_ = 0;    // running handlers
  int unsettled_ = 0;  // unfinished acks, nacks and callbacks
  int returning_ = 0;  // unfinished nacks of tasks that have not begun
  TimePoint grace_ends_ = TimePoint::max();
  TimePoint idle_since_;
  std::mutex settled_mutex_;  // allows one call of `settled_` at a time
  std::vector<std::shared_ptr<HandlerThread>> threads_;
  std::thread watchdog_;
  const std::shared_ptr<PendingCalls> pending_;
  std::unique_ptr<Settler> settler_;
  std::unique_ptr<LeaseKeeper> leases_;  // last, because its threads use the other members
};

}  // namespace fila::client

#endif  // FILA_WORKER_H_
