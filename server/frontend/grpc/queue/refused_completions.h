// Remembers the completions that a low disk has refused. Workers repeat them, and each repeat that reaches the log
// writes its payloads to that disk. To forget one only costs such a write.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_REFUSED_COMPLETIONS_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_REFUSED_COMPLETIONS_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/time/time.h"

namespace fila::api {

// Thread-safe.
class RefusedCompletions {
 public:
  // Recognises a repeat.
  struct Key {
    std::string queue;
    uint64_t token = 0;
    size_t bytes = 0;  // of the request

    friend std::strong_ordering operator<=>(const Key&, const Key&) = default;
  };

  // `long_queue` is the next queue that held too much; empty if there was another cause.
  void Add(const Key& key, std::string long_queue);
  // Returns that `long_queue`, if the request is a repeat.
  std::optional<std::string> Find(const Key& key);
  // The disk no longer holds the request back. If it was `taken`, others from its queue get a new chance too.
  void Remove(const Key& key, bool taken);
  // Only the log shows whether one of the other causes has ended. Returns whether this repeat may try that.
  bool TakeTrial(size_t bytes, absl::Time now);

 private:
  std::mutex mutex_;
  std::map<Key, std::string> long_queues_;
  absl::Time tried_at_;
  absl::Duration pause_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_REFUSED_COMPLETIONS_H_
