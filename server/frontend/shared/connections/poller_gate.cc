#include "server/frontend/shared/connections/poller_gate.h"

#include <utility>

namespace fila::connections {
namespace {

// A callback that blocks holds up the others for at most twice this long, which is half a heartbeat_interval.
constexpr std::chrono::milliseconds kLookEvery{25};
// gRPC's threads do about half of a node's work, so one of them still has time to spare at this load.
constexpr double kBusyCores = 0.9;

}  // namespace

void PollerGate::BeforePolling() {
  std::thread::id nobody;
  if (first_.load() == nobody) first_.compare_exchange_strong(nobody, std::this_thread::get_id());
  if (IsFirst()) return polling_.store(true);
  if (Clock::now() < open_until_.load()) return;
  const std::lock_guard lock(mutex_);
  while (Clock::now() >= open_until_.load()) {
    std::this_thread::sleep_until(looked_at_ + kLookEvery);
    Look();
  }
}

void PollerGate::BeforeCallback() {
  if (!IsFirst()) return;
  ++callbacks_;
  polling_ = false;
}

void PollerGate::BeforeExit() {
  if (!IsFirst()) return;
  polling_ = false;
  first_ = std::thread::id();
}

void PollerGate::Look() {
  const Clock::time_point now = Clock::now();
  const std::chrono::nanoseconds used = used_();
  const bool busy = used - std::exchange(used_then_, used) >= kBusyCores * (now - std::exchange(looked_at_, now));
  const bool stuck = !polling_ && callbacks_ == callbacks_then_;
  callbacks_then_ = callbacks_;
  if (busy || stuck) open_until_ = now + kLookEvery;
}

}  // namespace fila::connections
