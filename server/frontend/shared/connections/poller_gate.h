// Lets one of gRPC's threads do all polling and callbacks, for as long as it keeps up.
//
// Left to themselves, they take turns: the one that finds a message wakes another to poll in its place, and that one is
// woken again by each write. So all but the *first* thread rest here, unless the process is busy or the first is stuck.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_POLLER_GATE_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_POLLER_GATE_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <thread>

namespace fila::connections {

// Thread-safe.
class PollerGate {
 public:
  using ProcessorTime = std::chrono::nanoseconds (*)();

  // `used` reads the processor time of the whole process.
  explicit PollerGate(ProcessorTime used) : used_(used) {}

  // Blocks until the calling thread is needed.
  void BeforePolling();
  void BeforeCallback();
  // The calling thread will not poll again.
  void BeforeExit();

 private:
  using Clock = std::chrono::steady_clock;

  bool IsFirst() const { return first_.load() == std::this_thread::get_id(); }
  // Judges the time since the last look. The caller holds the mutex.
  void Look();

  const ProcessorTime used_;
  std::atomic<std::thread::id> first_;
  std::atomic<uint64_t> callbacks_{0};  // that the first thread has begun
  std::atomic<bool> polling_{false};    // whether the first thread is
  std::atomic<Clock::time_point> open_until_;

  std::mutex mutex_;  // one resting thread holds it and keeps watch; the others wait for it
  Clock::time_point looked_at_;
  std::chrono::nanoseconds used_then_{0};
  uint64_t callbacks_then_ = 0;
};

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_POLLER_GATE_H_
