#include "server/frontend/grpc/core/end_waiters.h"

#include <algorithm>

namespace fila::api {

bool EndWaiters::Add(EndKey key, EndWaiter* waiter, size_t waiters_max) {
  const std::lock_guard lock(mutex_);
  if (count_ >= waiters_max) return false;
  waiters_[key].insert(waiter);
  ++count_;
  return true;
}

void EndWaiters::Remove(EndKey key, EndWaiter* waiter) {
  const std::lock_guard lock(mutex_);
  const auto found = waiters_.find(key);
  found->second.erase(waiter);
  if (found->second.empty()) waiters_.erase(found);
  --count_;
}

void EndWaiters::OnEnds(std::span<const EndKey> keys) {
  const std::lock_guard lock(mutex_);
  if (waiters_.empty()) return;
  const auto wake = [](const auto& of_key) { std::ranges::for_each(of_key.second, &EndWaiter::Wake); };
  if (std::ranges::find(keys, EndKey::kAny) != keys.end()) {
    std::ranges::for_each(waiters_, wake);
    return;
  }
  for (const EndKey key : keys) {
    if (const auto found = waiters_.find(key); found != waiters_.end()) wake(*found);
  }
}

}  // namespace fila::api
