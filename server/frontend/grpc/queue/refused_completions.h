// Remembers the completions that a low disk has refused. Workers repeat them, and each repeat that reaches the log
// writes its payloads to that disk. To forget one only costs such a write.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_REFUSED_COMPLETIONS_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_REFUSED_COMPLETIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>

#include "absl/time/time.h"
#include "fila/v1/queue.pb.h"

namespace fila::api {

// Thread-safe.
class RefusedCompletions {
 public:
  using Request = v1::CompleteAndEnqueueRequest;

  // `long_queue` is the next queue that held too much; empty if there was another cause.
  void Add(const Request& request, std::string long_queue);
  // Returns that `long_queue`, if the request is a repeat.
  std::optional<std::string> Find(const Request& request);
  // The disk no longer holds the request back. If it was `taken`, others from its queue get a new chance too.
  void Remove(const Request& request, bool taken);
  // Only the log shows whether one of the other causes has ended. Returns whether this repeat may try that.
  bool TakeTrial(size_t bytes, absl::Time now);

 private:
  using Key = std::tuple<std::string, uint64_t, size_t>;  // queue, lease token, size
  static Key KeyOf(const Request& request);

  std::mutex mutex_;
  std::map<Key, std::string> long_queues_;
  absl::Time tried_at_;
  absl::Duration pause_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_REFUSED_COMPLETIONS_H_
