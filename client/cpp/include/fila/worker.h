// Runs a handler for each task of a queue. The worker leases tasks, extends their leases while the handler runs, and
// acknowledges or returns each task as the handler decides.
//
//   const auto handle = [](const v1::LeasedTask& task) { SendEmail(task.payload()); return Verdict::Done(); };
//   Worker worker(client, {.queue = "emails"}, handle);
//   const absl::Status ended = worker.Run();  // until SIGTERM or Ctrl-C
//
// A handler that can take long should have a `const Attempt&` as its second parameter, or only its std::stop_token. The
// token asks it to stop when the attempt is over: its time limit has passed, the task was cancelled or released, or the
// lease was lost. It also does so when the worker's grace period ends.
//
// The worker *abandons* a handler that is still running after WorkerOptions::grace or stuck_after: Wait and the
// destructor return, although its thread goes on. The function object and its task stay valid. But whatever else it
// uses, the worker and the client included, must not be destroyed under it. So end the program without destructors:
//
//   if (worker.abandoned() > 0) std::quick_exit(ended.ok() ? 0 : 1);
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_WORKER_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_WORKER_H_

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
#include "client.h"
#include "worker_types.h"

namespace fila::client {

class WorkerCore;

// Starts in its constructor. Thread-safe. A handler can call exit(); running tasks return when their leases expire.
class Worker {
 public:
  // Runs on the worker's threads, up to `parallelism` at the same time. It may take long and block. If it throws,
  // the task is retried after the queue's backoff, with the exception as the reason.
  using Handler = std::function<Verdict(const v1::LeasedTask&)>;
  using StoppableHandler = std::function<Verdict(const v1::LeasedTask&, std::stop_token)>;
  using AttemptHandler = std::function<Verdict(const v1::LeasedTask&, const Attempt&)>;
  using Settled = SettledCallback;

  // If the options are unusable, the worker ends at once, with INVALID_ARGUMENT.
  Worker(Client& client, WorkerOptions options, Handler handler, Settled settled = nullptr);
  // For a handler that needs a stop token. The worker can't end a thread: it is busy until the handler returns.
  template <std::convertible_to<StoppableHandler> Function>
  requires(!std::convertible_to<Function, Handler>)
      Worker(Client& client, WorkerOptions options, Function handler, Settled settled = nullptr)
      : Worker(client, std::move(options), nullptr, std::move(handler), nullptr, std::move(settled)) {}
  // The same for one that takes an Attempt.
  template <typename Function>
  requires(!std::convertible_to<Function, Handler> && !std::convertible_to<Function, StoppableHandler> &&
           std::convertible_to<Function, AttemptHandler>)
      Worker(Client& client, WorkerOptions options, Function handler, Settled settled = nullptr)
      : Worker(client, std::move(options), nullptr, nullptr, std::move(handler), std::move(settled)) {}
  ~Worker();  // calls Stop, and waits for the end
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // Like Wait, but SIGTERM and SIGINT call Stop meanwhile, and a second signal abandons the running handlers. It blocks
  // no signal, so subprocesses get theirs as usual, and it restores your signal handlers when it returns. If your
  // program needs those signals itself, call Stop and Wait instead.
  absl::Status Run();

  // For handlers: says how far `task` is, for GetTask to show. Returns at once, so call it as often as you like. The
  // newest report travels with an extension of the lease, about once a second at most, and with a nack.
  void ReportProgress(const v1::LeasedTask& task, v1::Progress progress);
  // For handlers without an Attempt, which documents both.
  absl::Status SaveCheckpoint(const v1::LeasedTask& task, std::string checkpoint);
  std::stop_token stopping_token() const;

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
  // Tasks that could not be returned. They are delivered again when their leases expire.
  uint64_t left_leased() const;
  // Abandoned handlers that are still running.
  uint64_t abandoned() const;

 private:
  friend struct WorkerTestPeer;
  friend absl::Status RunWorkers(const std::vector<Worker*>& workers);

  // Only one of the handlers is set.
  Worker(Client& client, WorkerOptions options, Handler handler, StoppableHandler stoppable,
         AttemptHandler with_attempt, Settled settled);

  // Null in the child of a fork, where its threads are gone.
  WorkerCore* core() const;

  std::unique_ptr<WorkerCore> core_;
};

// Worker::Run for several workers, as in `RunWorkers({&mail, &reports})`. If one fails, it stops the others.
absl::Status RunWorkers(const std::vector<Worker*>& workers);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_WORKER_H_
