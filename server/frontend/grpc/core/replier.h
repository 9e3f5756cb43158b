// Answers callers on its own thread. Encoding, framing and often a system call would take too much time on the node's
// loop. Each round handles all outcomes that arrived since the last one, so one message of a stream can answer many.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_REPLIER_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_REPLIER_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "server/common/tasks/call.h"

namespace fila::api {

// Receives outcomes. Only one thread at a time calls these functions: the replier's, or after a silence the one that
// brings the outcome.
class OutcomeSink {
 public:
  // What the sink needs after an outcome.
  enum class After { kNothing, kFlush };

  // `slot` is the value given to Push. A sink that returns kFlush must live until OnFlush, and must not return kFlush
  // again before that. Any other sink can be gone after this call.
  virtual After OnOutcome(uint64_t slot, CallOutcome&& outcome) = 0;
  // Called after the other outcomes of the same round.
  virtual void OnFlush() {}

 protected:
  ~OutcomeSink() = default;
};

// Thread-safe. The queue is bounded, because the node limits how many calls it accepts.
class Replier {
 public:
  Replier();
  ~Replier();

  Replier(const Replier&) = delete;
  Replier& operator=(const Replier&) = delete;

  // Queues an outcome. Cheap. After Stop, it is handled on the calling thread.
  void Push(OutcomeSink* sink, uint64_t slot, CallOutcome&& outcome);
  // Runs `work` after everything that was queued before.
  void Post(std::function<void()> work);
  // Runs `work` at that time, or when the replier stops.
  void PostAt(std::chrono::steady_clock::time_point when, std::function<void()> work);
  // Handles everything in the queue, then ends the thread.
  void Stop();

 private:
  struct Item {
    OutcomeSink* sink = nullptr;  // null: run `work` instead
    uint64_t slot = 0;
    CallOutcome outcome;
    std::function<void()> work;
  };

  void Add(Item item);
  // True if the answer takes only a few microseconds.
  static bool IsQuick(const Item& item);
  void Run();
  // Moves the work whose time has come to the items. The caller holds the mutex.
  void QueueDue();
  static void Handle(std::vector<Item>& items);

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Item> items_;
  std::multimap<std::chrono::steady_clock::time_point, std::function<void()>> later_;
  bool idle_ = false;
  bool handling_here_ = false;  // the thread that brought an outcome is handling it
  std::chrono::steady_clock::time_point last_added_;
  bool last_was_quiet_ = true;  // the last item came after a silence
  bool stopping_ = false;
  bool ended_ = false;  // the thread has ended
  std::thread thread_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_REPLIER_H_
