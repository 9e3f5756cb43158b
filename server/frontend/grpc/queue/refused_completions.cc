#include "server/frontend/grpc/queue/refused_completions.h"

#include <utility>

namespace fila::api {
namespace {

constexpr size_t kRefusedCompletionsMax = 20'000;
constexpr double kTrialBytesPerSecond = 32 << 10;

}  // namespace

void RefusedCompletions::Add(const Key& key, std::string long_queue) {
  const std::lock_guard lock(mutex_);
  if (long_queues_.size() >= kRefusedCompletionsMax) long_queues_.clear();
  long_queues_[key] = std::move(long_queue);
}

std::optional<std::string> RefusedCompletions::Find(const Key& key) {
  const std::lock_guard lock(mutex_);
  if (long_queues_.empty()) return std::nullopt;
  const auto found = long_queues_.find(key);
  return found == long_queues_.end() ? std::nullopt : std::optional(found->second);
}

void RefusedCompletions::Remove(const Key& key, bool taken) {
  const std::lock_guard lock(mutex_);
  const auto removed = long_queues_.extract(key);
  if (!taken || removed.empty() || !removed.mapped().empty()) return;
  long_queues_.erase(long_queues_.lower_bound({key.queue, 0, 0}),
                     long_queues_.upper_bound({key.queue, UINT64_MAX, SIZE_MAX}));
  pause_ = absl::ZeroDuration();
}

bool RefusedCompletions::TakeTrial(size_t bytes, absl::Time now) {
  const std::lock_guard lock(mutex_);
  if (absl::AbsDuration(now - tried_at_) < pause_) return false;  // the clock can be set back
  tried_at_ = now;
  pause_ = absl::Seconds(static_cast<double>(bytes) / kTrialBytesPerSecond);
  return true;
}

}  // namespace fila::api
