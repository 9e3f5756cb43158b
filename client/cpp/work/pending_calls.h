// Lets a worker stop waiting for calls that can't be cancelled.
#ifndef FILA_CLIENT_CPP_WORK_PENDING_CALLS_H_
#define FILA_CLIENT_CPP_WORK_PENDING_CALLS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <utility>

#include "fila/types.h"

namespace fila::client {

// Thread-safe. Each call shares the ownership, because its answer can come after the worker is gone.
class PendingCalls : public std::enable_shared_from_this<PendingCalls> {
 public:
  // Returns the callback for a call. `done` runs once: with the call's answer, or in GiveUp.
  template <typename Response>
  Callback<Response> Add(Callback<Response> done) {
    auto shared = std::make_shared<Callback<Response>>(std::move(done));
    const std::lock_guard lock(mutex_);
    fail_[shared.get()] = [shared](const absl::Status& failure) { std::move (*shared)(failure); };
    return [self = shared_from_this(), shared](absl::StatusOr<Response> response) {
      if (self->Remove(shared.get())) std::move (*shared)(std::move(response));
    };
  }

  // Ends the calls that were added so far.
  void GiveUp(const absl::Status& failure) {
    given_up_ = true;
    std::unique_lock lock(mutex_);
    const auto calls = std::exchange(fail_, {});
    lock.unlock();
    for (const auto& [call, fail] : calls) fail(failure);
  }

  bool given_up() const { return given_up_; }

 private:
  bool Remove(const void* call) {
    const std::lock_guard lock(mutex_);
    return fail_.erase(call) > 0;
  }

  std::mutex mutex_;
  std::unordered_map<const void*, std::function<void(const absl::Status&)>> fail_;
  std::atomic<bool> given_up_{false};
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_PENDING_CALLS_H_
