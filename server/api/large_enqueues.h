// Lets large enqueues into the node a few at a time, on a thread of their own.
//
// Uploads that share a connection all end at about the same time. Parsing them at once would hold up gRPC's few
// threads, which also carry the heartbeats, and small calls would wait behind them all the way to the leader's disk. So
// they wait here, as bytes.
#ifndef FILA_SERVER_API_LARGE_ENQUEUES_H_
#define FILA_SERVER_API_LARGE_ENQUEUES_H_

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/time/time.h"

namespace fila::api {

// A request or a message of a stream above this size is large.
inline constexpr size_t kLargeEnqueueBytes = size_t{256} << 10;

struct LargeEnqueueLimits {
  size_t running_bytes = size_t{3} << 20;  // no turn begins at this size
  size_t waiting_bytes = size_t{32} << 20;
  absl::Duration patience = absl::Seconds(5);
};

// Thread-safe.
class LargeEnqueues {
 public:
  // Keeps its room until it is destroyed. It must not outlive this object.
  using Turn = std::shared_ptr<void>;

  explicit LargeEnqueues(LargeEnqueueLimits limits = {});
  LargeEnqueues(const LargeEnqueues&) = delete;
  LargeEnqueues& operator=(const LargeEnqueues&) = delete;
  ~LargeEnqueues() { Stop(); }

  // Whether so much waits that a further caller should not wait with its bytes.
  bool Full();
  // Calls `go` on this object's thread, in the order of arrival. Its turn is null if there was no room in time.
  void Add(size_t bytes, absl::Duration remaining, std::function<void(Turn)> go);
  // Sends away those that wait, and ends the thread. Nothing may be added afterwards. Can be repeated.
  void Stop();

 private:
  using Clock = std::chrono::steady_clock;
  struct Waiter {
    size_t bytes = 0;
    Clock::time_point until;
    std::function<void(Turn)> go;
  };

  void Run();
  // The caller holds the mutex.
  Turn BeginTurn(size_t bytes);

  const LargeEnqueueLimits limits_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::list<Waiter> waiters_;  // oldest first
  size_t waiting_bytes_ = 0;
  size_t running_bytes_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_API_LARGE_ENQUEUES_H_
