// The calls on this node that wait for a task or set to end.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_END_WAITERS_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_END_WAITERS_H_

#include <cstddef>
#include <mutex>
#include <span>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "server/common/tasks/end_key.h"

namespace fila::api {

class EndWaiter {
 public:
  // Must not block, or use the EndWaiters.
  virtual void Wake() = 0;

 protected:
  ~EndWaiter() = default;
};

// Thread-safe. Add a waiter before its first look: then it either sees an end, or is woken for it.
class EndWaiters {
 public:
  // Returns false, and adds nothing, if `waiters_max` wait already.
  bool Add(EndKey key, EndWaiter* waiter, size_t waiters_max);
  // For one that was added. It is not woken after this.
  void Remove(EndKey key, EndWaiter* waiter);
  void OnEnds(std::span<const EndKey> keys);

 private:
  std::mutex mutex_;
  absl::flat_hash_map<EndKey, absl::flat_hash_set<EndWaiter*>> waiters_;
  size_t count_ = 0;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_END_WAITERS_H_
