#include "server/node/base/own_calls.h"

#include <utility>

namespace fila::node {

std::optional<CallOutcome> OwnCalls::Make(std::string command, absl::Duration limit) {
  {
    const std::lock_guard lock(mutex_);
    outcome_.reset();
  }
  submit_(std::move(command), limit, [this](CallOutcome&& outcome) {
    const std::lock_guard lock(mutex_);
    outcome_ = std::move(outcome);
    changed_.notify_all();
  });
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return stopping_ || outcome_.has_value(); });
  return std::exchange(outcome_, std::nullopt);
}

bool OwnCalls::Pause(absl::Duration duration) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, absl::ToChronoNanoseconds(duration), [this] { return stopping_; });
}

void OwnCalls::Stop() {
  const std::lock_guard lock(mutex_);
  stopping_ = true;
  changed_.notify_all();
}

}  // namespace fila::node
