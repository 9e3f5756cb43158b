// Sends enqueues in batches on a stream to the leader, and gets a result for every task.
//
// While Options::messages_in_flight_max messages are unconfirmed, new tasks wait and share the next message. If the
// stream breaks, unconfirmed tasks are sent again on the next stream, in order and with the same ids.
#ifndef FILA_CLIENT_CPP_PRODUCE_ENQUEUE_PIPELINE_H_
#define FILA_CLIENT_CPP_PRODUCE_ENQUEUE_PIPELINE_H_

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string_view>

#include "client/cpp/base/backoff.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/base/loop.h"
#include "client/cpp/cluster/cluster.h"
#include "client/cpp/produce/enqueue_backlog.h"
#include "fila/types.h"

namespace fila::client {

class Core;
class EnqueueStreamCall;

// Thread-safe.
class EnqueuePipeline final : public Stream {
 public:
  enum class WhenFull { kWait, kRefuse };

  explicit EnqueuePipeline(Core& core);
  ~EnqueuePipeline();

  // If this returns OK, `done` will be called once, otherwise not at all. RESOURCE_EXHAUSTED: there is no room, or
  // (with kWait) there was none until the deadline.
  absl::Status Submit(std::string_view queue, v1::NewTask task, EnqueueCallback done, WhenFull when_full);

  void OnTarget(const Node::Ptr& node, Previous previous) override;
  size_t BytesFor(const Node::Ptr& node) override;

  // Ends all calls with CANCELLED. Does not wait for the stream: the client's gate does.
  void Stop();

 private:
  friend class EnqueueStreamCall;

  using Lock = std::unique_lock<std::mutex>;

  bool Full(size_t bytes) const;
  absl::Status AwaitRoom(Lock& lock, size_t bytes, SteadyTime deadline);

  // Sends as much as the limits allow. Opens a stream if there is none. Unlocks while it calls gRPC.
  void Pump(Lock& lock);
  SteadyTime NextMessageAt() const;
  void PumpAt(SteadyTime when);
  void WantStream();
  void OpenStream(const Node::Ptr& node);
  void CloseStream(Lock& lock);
  // Closes the stream once its messages are answered, or after a short time.
  void DrainStream();

  // Called by the stream's callbacks.
  void OnWritten(EnqueueStreamCall* stream);
  void OnResponse(EnqueueStreamCall* stream, v1::EnqueueStreamResponse& response);
  void OnEnded(EnqueueStreamCall* stream);
  void OnClosed(EnqueueStreamCall* stream, const grpc::Status& status);

  void ReadResult(v1::EnqueueStreamResult& result, uint64_t lamport);
  void FailTask(EnqueueBacklog::Sent& sent, const Failure& failure);
  // Drops confirmed messages, except one that is still being written.
  void DropConfirmed();
  // Runs the callbacks of finished calls. Unlocks meanwhile.
  void Dispatch(Lock& lock);
  void Pause(absl::Duration at_least);
  // Keeps back the tasks of the full queue or group that has refused this one.
  void HoldFull(const EnqueueBacklog::Sent& sent, const v1::EnqueueStreamResult& result, const Failure& failure);
  // Without a group, the whole queue is meant.
  void ReleaseLater(const std::string& queue, std::optional<std::string> group, absl::Duration at_least);
  void LogFullQueue(const std::string& queue, const std::optional<std::string>& group);
  void WatchDeadline(SteadyTime deadline);
  void ExpireOverdue();

  Core& core_;
  std::mutex mutex_;
  std::condition_variable room_;
  int waiting_for_room_ = 0;
  bool stopping_ = false;
  EnqueueBacklog backlog_;

  std::shared_ptr<EnqueueStreamCall> stream_;
  bool opening_ = false;
  bool draining_ = false;  // another node was chosen, or the files were renewed: send nothing more on this stream
  bool cautious_ = false;  // sends one task at a time, to find the one that broke the last stream
  bool pausing_ = false;
  bool pacing_ = false;   // PumpAt has set a timer
  SteadyTime sent_at_;    // of the last message
  SteadyTime last_full_;  // this and the next belong to the loop
  SteadyTime next_full_line_;
  Backoff backoff_;
  SteadyTime next_expiry_ = SteadyTime::max();
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_ENQUEUE_PIPELINE_H_
