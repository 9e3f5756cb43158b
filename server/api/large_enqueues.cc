#include "server/api/large_enqueues.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

namespace fila::api {

LargeEnqueues::LargeEnqueues(LargeEnqueueLimits limits) : limits_(limits), thread_([this] { Run(); }) {}

void LargeEnqueues::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

bool LargeEnqueues::Full() {
  const std::lock_guard lock(mutex_);
  return waiting_bytes_ >= limits_.waiting_bytes;
}

void LargeEnqueues::Add(size_t bytes, absl::Duration remaining, std::function<void(Turn)> go) {
  const auto until = Clock::now() + absl::ToChronoNanoseconds(std::min(remaining, limits_.patience));
  const std::lock_guard lock(mutex_);
  waiting_bytes_ += bytes;
  waiters_.push_back({.bytes = bytes, .until = until, .go = std::move(go)});
  changed_.notify_one();
}

LargeEnqueues::Turn LargeEnqueues::BeginTurn(size_t bytes) {
  running_bytes_ += bytes;
  return {this, [this, bytes](void*) {
            const std::lock_guard lock(mutex_);
            running_bytes_ -= bytes;
            changed_.notify_one();
          }};
}

void LargeEnqueues::Run() {
  pthread_setname_np(pthread_self(), "fila:large");
  std::unique_lock lock(mutex_);
  while (!stopping_ || !waiters_.empty()) {
    if (waiters_.empty()) {
      changed_.wait(lock);
      continue;
    }
    const bool room = !stopping_ && running_bytes_ < limits_.running_bytes;
    const auto next = room ? waiters_.begin() : std::ranges::min_element(waiters_, {}, &Waiter::until);
    if (!room && !stopping_ && Clock::now() < next->until) {
      changed_.wait_until(lock, Clock::time_point(next->until));
      continue;
    }
    const Waiter waiter = std::move(*next);
    waiters_.erase(next);
    waiting_bytes_ -= waiter.bytes;
    Turn turn = room ? BeginTurn(waiter.bytes) : nullptr;
    lock.unlock();
    waiter.go(std::move(turn));
    lock.lock();
  }
}

}  // namespace fila::api
