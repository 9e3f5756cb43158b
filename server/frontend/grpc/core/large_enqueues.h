// Lets large enqueues into the node a few at a time, and keeps the others with their senders.
//
//     Admit ──> the request arrives ──> Arrived ──> waits as bytes ──> its turn: parsed, run and answered
//
// gRPC tells the size of a request only when all of it is in memory. But until a call reads, flow control lets just the
// first part in. So a connection's last request stands for its next one: after a large one, a call waits for room
// before it reads. Without such a hint, only a few calls read at a time. No call is refused before it has read, because
// it may be small.
//
// Uploads that share a connection all end at about the same time. Parsing them at once would hold up gRPC's few
// threads, which also carry the heartbeats, and small calls would wait behind them all the way to the leader's disk.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_LARGE_ENQUEUES_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_LARGE_ENQUEUES_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

#include "absl/time/time.h"
#include "server/frontend/shared/connections/quota.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// Unary calls of one connection that read at the same time.
inline constexpr size_t kReadsPerConnectionMax = 8;

struct LargeEnqueueLimits {
  // Requests that arrive as expected, or wait for their turn. The extra room is for those that surprise.
  connections::QuotaLimits waiting = {.bytes = size_t{24} << 20,
                                      .small_bytes = kMessageBytesMax,
                                      .extra_bytes = size_t{24} << 20,
                                      .waiters_max = 192,
                                      .slow_after = absl::Seconds(1)};
  // Reads without a hint, at kExpectedBytesMin each.
  connections::QuotaLimits unknown = {.bytes = size_t{16} << 20, .slow_after = absl::Milliseconds(250)};
  absl::Duration waiting_patience = absl::Seconds(20);
  absl::Duration unknown_patience = absl::Seconds(2);
  absl::Duration turn_patience = absl::Seconds(5);
};

// Thread-safe.
class LargeEnqueues {
  struct Connection;

 public:
  // A stream can wait for its next message forever, so it holds up no other call of its connection.
  enum class Kind { kUnary, kStream };
  // The permission to read one request. Pass it to Arrived.
  struct Upload {
    std::shared_ptr<Connection> connection = nullptr;  // null: the request comes from this process
    Kind kind = Kind::kUnary;
    connections::Share room = nullptr;
    size_t reserved_bytes = 0;  // of the room for waiting
    bool counted = false;       // among the reads of its connection
  };
  using Read = std::function<void(Upload)>;

  explicit LargeEnqueues(const LargeEnqueueLimits& limits = {});
  ~LargeEnqueues() { Stop(); }

  // Calls `read` once, now or later on any thread. `peer` names the connection, and is empty for this process, whose
  // requests are already in memory. `remaining` is the time until the call's deadline.
  void Admit(const std::string& peer, Kind kind, absl::Duration remaining, Read read);
  // For a stream that has read without asking, as it can after a small message.
  Upload Unasked(const std::string& peer);
  // Call this when the read has ended, with 0 bytes if it failed. Returns a large request's room to wait. If that is
  // null, drop the bytes.
  connections::Share Arrived(Upload upload, size_t bytes);
  // Calls `go` on a thread for large enqueues, in the order of arrival. Its turn is null if none came in time.
  void AwaitTurn(size_t bytes, absl::Duration remaining, const std::function<void(connections::Share)>& go);
  // From now on, all calls read at once, and none gets a turn. Can be repeated.
  void Stop();

 private:
  using Clock = std::chrono::steady_clock;
  struct Caller {
    Upload upload;
    absl::Duration patience;
    Read read;
  };
  // The mutex guards it.
  struct Connection {
    size_t last_bytes = 0;  // 0: no request has arrived yet
    size_t reads = 0;
    std::list<Caller> held;  // because of `reads`
    Clock::time_point used;
  };

  // The caller holds the mutex.
  std::shared_ptr<Connection> ConnectionOf(const std::string& peer);
  void Route(Caller caller, std::unique_lock<std::mutex> lock);
  void AwaitRoom(const Caller& caller, size_t bytes);
  void ReadUnknown(Caller caller);

  const LargeEnqueueLimits limits_;
  std::mutex mutex_;
  std::unordered_map<std::string, std::shared_ptr<Connection>> connections_;
  Clock::time_point next_sweep_;
  Clock::time_point busy_until_;  // a large request has arrived lately
  connections::Quota waiting_;
  connections::Quota unknown_;
  connections::Quota turns_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_LARGE_ENQUEUES_H_
