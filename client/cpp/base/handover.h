// Lets a thread wait for an asynchronous call.
#ifndef FILA_CLIENT_CPP_BASE_HANDOVER_H_
#define FILA_CLIENT_CPP_BASE_HANDOVER_H_

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

namespace fila::client {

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

#endif  // FILA_CLIENT_CPP_BASE_HANDOVER_H_
