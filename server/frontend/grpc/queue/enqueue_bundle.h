// Makes one command of the messages that a stream brings close together. A command costs the node almost the same with
// one small task as with many: a wake-up of the loop, a call to keep track of, and an outcome. Pure.
//
// gRPC doesn't tell whether another message has arrived. But a producer that waits for its answers sends about as many
// tasks as were just confirmed. So a message waits only if many such tasks are missing, and only until they
// are back. A producer with few tasks in progress never waits.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_ENQUEUE_BUNDLE_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_ENQUEUE_BUNDLE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace fila::api {

// No message waits longer than this.
inline constexpr std::chrono::microseconds kBundleWait{1000};

// Not thread-safe.
class EnqueueBundle {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Message {
    uint64_t number = 0;  // in its stream
    std::string queue;
    std::string command;  // a serialized fila.storage.v1.Command, as PlanEnqueueMessage makes it
    uint32_t tasks = 0;
  };
  struct Taken {
    uint64_t first = 0;  // the number of the first message; the others follow without a gap
    uint32_t messages = 0;
    std::string command;
  };

  bool empty() const { return messages_ == 0; }
  // If not, take the bundle first.
  bool Fits(const Message& message) const;
  void Add(Message message, Time now);
  // Whether it should wait for more, at most until due().
  bool Waits(Time now) const;
  Time due() const { return due_; }
  // It must not be empty.
  Taken Take();

  // The stream has confirmed so many tasks.
  void OnConfirmed(uint64_t tasks, Time now);

 private:
  Message first_;     // `tasks` counts those of all messages
  std::string more_;  // the serialized tasks of the later messages
  uint32_t messages_ = 0;
  Time due_;
  uint64_t missing_ = 0;
  Time active_at_;  // of the last message or confirmation
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_ENQUEUE_BUNDLE_H_
