// Keeps count of the tasks that their callers don't wait for: for Flush, and so that none is lost in silence.
#ifndef FILA_CLIENT_CPP_PRODUCE_OUTSTANDING_H_
#define FILA_CLIENT_CPP_PRODUCE_OUTSTANDING_H_

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/cpp/base/runtime.h"
#include "fila/types.h"

namespace fila::client {

// Thread-safe. Each call that passes through Watch counts until its callback has returned, or is destroyed unused.
class Outstanding {
 public:
  explicit Outstanding(Runtime& runtime) : runtime_(runtime) {}
  // Logs what is left to log. Call this only after all callbacks are gone, and the loop has ended.
  ~Outstanding();

  // Return the callback to give to a pipeline. `done` can be null: then failures are logged.
  EnqueueCallback Watch(EnqueueCallback done);
  BatchCallback Watch(size_t tasks, BatchCallback done);

  // See Client::Flush.
  absl::Status Flush(absl::Duration timeout);
  // Waits for the tasks without a callback. Callbacks get CANCELLED even meanwhile, because after a success they may
  // use what is already destroyed. Tasks that fail after this count as dropped.
  void Close();

 private:
  using Lock = std::unique_lock<std::mutex>;
  class Ticket;
  struct Failures {
    absl::Status first;
    bool any_unknown = false;  // one of them may have been added
    uint64_t tasks = 0;
  };

  void NoteFailure(const Ticket& ticket, size_t tasks, const absl::Status& failure);
  absl::Status TakeFailures();
  void LogFailures();

  Runtime& runtime_;
  std::mutex mutex_;
  std::condition_variable ended_;
  // Each Flush begins a new round, so that later calls don't prolong it.
  uint64_t round_ = 0;
  std::map<uint64_t, uint64_t> tasks_by_round_;
  uint64_t without_callback_ = 0;
  Failures unreported_;  // since the last Flush of any thread
  // Since each thread's own last Flush, so that another one can't hide a failure from it.
  std::map<uint64_t, Failures> by_thread_;
  Failures unlogged_;
  std::atomic<bool> closing_{false};
  bool closed_ = false;
  uint64_t dropped_ = 0;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_OUTSTANDING_H_
