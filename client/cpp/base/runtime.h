// What every part of a client builds on: its options, its thread, its clock and its log.
#ifndef FILA_CLIENT_CPP_BASE_RUNTIME_H_
#define FILA_CLIENT_CPP_BASE_RUNTIME_H_

#include <grpcpp/client_context.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <utility>

#include "client/cpp/base/loop.h"
#include "client/cpp/base/warning_log.h"
#include "fila/types.h"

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

struct Runtime {
  explicit Runtime(Options given) : options(std::move(given)) {}

  // Adds the Lamport time and the token to a call that is about to start. Returns a version for Node::Reconsider.
  uint64_t Stamp(grpc::ClientContext* context);

  const Options options;
  std::atomic<bool> stopping{false};
  WarningLog warnings{options.log};
  Gate gate;
  ClientClock clock;
  Loop loop;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_BASE_RUNTIME_H_
