// Keeps count of the tasks that their callers don't wait for: for Flush, and so that none is lost in silence.
#ifndef FILA_CLIENT_CPP_PRODUCE_OUTSTANDING_H_
#define FILA_CLIENT_CPP_PRODUCE_OUTSTANDING_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/cpp/base/loop.h"
#include "fila/types.h"

namespace fila::client {

// Thread-safe. Each call that passes through Watch counts until its callback has returned, or is destroyed unused.
class Outstanding {
 public:
  explicit Outstanding(const Options& options) : options_(options) {}
  // Logs what is left to log. Call this only after all callbacks are gone.
  ~Outstanding();

  // Return the callback to give to a pipeline. `done` can be null: then failures are logged.
  EnqueueCallback Watch(EnqueueCallback done);
  BatchCallback Watch(size_t tasks, BatchCallback done);

  // Whether this thread is in one of these callbacks. It must not wait for other tasks then, because it holds them up.
  static bool InCallback();

  // See Client::Flush.
  absl::Status Flush(absl::Duration timeout);
  // Waits for Options::linger. Tasks that fail after this count as dropped.
  void Linger();

 private:
  using Lock = std::unique_lock<std::mutex>;
  class Ticket;
  struct Failures {
    absl::Status first;
    bool any_unknown = false;  // one of them may have been added
    uint64_t tasks = 0;
    uint64_t unreported = 0;  // by any Flush
  };

  void NoteFailure(std::thread::id caller, size_t tasks, const absl::Status& failure, bool logs);
  // Waits for the calls that have begun so far. Returns how many of their tasks are left.
  uint64_t Await(Lock& lock, absl::Duration timeout);
  absl::Status TakeFailures();
  void LogFailures(Lock& lock);

  const Options& options_;
  std::mutex mutex_;
  std::condition_variable round_ended_;
  // Each wait begins a new round, so that later calls don't prolong it.
  uint64_t round_ = 0;
  std::map<uint64_t, uint64_t> tasks_by_round_;
  // By caller, so that another thread's Flush can't hide a failure from the thread whose task it was.
  std::map<std::thread::id, Failures> failures_;
  uint64_t unlogged_ = 0;
  absl::Status last_unlogged_;
  SteadyTime next_line_;
  bool dropping_ = false;
  uint64_t dropped_ = 0;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_OUTSTANDING_H_
