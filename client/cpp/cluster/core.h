// The state shared by the parts of a client. Not for users of the library.
#ifndef FILA_CLIENT_CPP_CLUSTER_CORE_H_
#define FILA_CLIENT_CPP_CLUSTER_CORE_H_

#include <grpcpp/client_context.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "client/cpp/base/loop.h"
#include "client/cpp/base/warning_log.h"
#include "client/cpp/cluster/cluster.h"
#include "client/cpp/cluster/node.h"
#include "client/cpp/produce/batch_pipeline.h"
#include "client/cpp/produce/enqueue_pipeline.h"
#include "client/cpp/work/ack_pipeline.h"
#include "client/cpp/work/dequeue_call.h"
#include "fila/client.h"

namespace fila::client {

// Counts the activities that must end before the client can be destroyed. Thread-safe.
class Gate {
 public:
  void Enter();
  // For activities that start on their own, not as part of another one. Returns false after WaitEmpty has returned: it
  // is too late to start.
  bool TryEnter();
  void Leave();
  void WaitEmpty();

 private:
  std::mutex mutex_;
  std::condition_variable empty_;
  int inside_ = 0;
  bool closed_ = false;
};

// This client's Lamport clock (Lamport, CACM 1978). Thread-safe.
class ClientClock {
 public:
  // Call this for each message to send and for each local event.
  uint64_t Tick() { return time_.fetch_add(1) + 1; }
  // Call this for each received message, with its time. Returns a time after both.
  uint64_t Observe(uint64_t theirs);

 private:
  std::atomic<uint64_t> time_{0};
};

class Core {
 public:
  explicit Core(Options given);
  ~Core();

  // Adds the Lamport time and the token to a call that is about to start. Returns a version for Node::Reconsider.
  uint64_t Stamp(grpc::ClientContext* context);
  // Reads the metadata of an answer: advances the clock, and checks whether another node leads. Returns this client's
  // time.
  uint64_t ReadMetadata(const std::shared_ptr<Node>& node, const grpc::ClientContext& context);

  const Options options;
  std::atomic<bool> stopping{false};
  // The server that has last won a comparison (ask_servers.h).
  struct {
    std::mutex mutex;
    std::string address;
    SteadyTime until;
  } credible;
  WarningLog warnings{options.log};
  Gate gate;
  ClientClock clock;
  Loop loop;
  Cluster cluster;
  EnqueuePipeline enqueues;
  BatchPipeline batches;
  AckPipeline acks;
  Dequeues dequeues;
};

// Passes one result from a callback to a waiting thread.
template <typename T>
class Handover {
 public:
  void Set(T value) {
    std::lock_guard lock(mutex_);
    value_.emplace(std::move(value));
    ready_.notify_one();  // under the lock, because the waiter destroys this object as soon as it can
  }
  T Wait() {
    std::unique_lock lock(mutex_);
    ready_.wait(lock, [this] { return value_.has_value(); });
    return std::move(*value_);
  }

 private:
  std::mutex mutex_;
  std::condition_variable ready_;
  std::optional<T> value_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_CORE_H_
