#include "client/cpp/base/runtime.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace fila::client {

void Gate::Enter() {
  std::lock_guard lock(mutex_);
  ++inside_;
}

bool Gate::TryEnter() {
  std::lock_guard lock(mutex_);
  if (closed_) return false;
  ++inside_;
  return true;
}

void Gate::Leave() {
  std::lock_guard lock(mutex_);
  if (--inside_ == 0) empty_.notify_all();
}

void Gate::WaitEmpty() {
  std::unique_lock lock(mutex_);
  empty_.wait(lock, [this] { return inside_ == 0; });
  closed_ = true;
}

uint64_t ClientClock::Observe(uint64_t theirs) {
  uint64_t seen = time_.load();
  while (!time_.compare_exchange_weak(seen, std::max(seen, theirs) + 1)) {
  }
  return std::max(seen, theirs) + 1;
}

uint64_t Runtime::Stamp(grpc::ClientContext* context) {
  context->AddMetadata("fila-lamport", absl::StrCat(clock.Tick()));
  if (options.security == nullptr) return 0;
  const uint64_t token_version = options.security->token_version();
  options.security->AddToken(context);
  return token_version;
}

}  // namespace fila::client
