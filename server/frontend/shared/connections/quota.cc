#include "server/frontend/shared/connections/quota.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <list>
#include <mutex>
#include <utility>

#include "server/common/log.h"

namespace fila::connections {
namespace {

// While the line stands still, its thread checks the ages of waiters and shares this often.
constexpr auto kAgeCheckInterval = std::chrono::milliseconds(20);

absl::Duration SteadyTime() { return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

// Except in Run, the caller holds the mutex.
struct Quota::State : std::enable_shared_from_this<State> {
  struct Holder {
    size_t bytes = 0;
    absl::Duration since;
    std::function<void()> cut = nullptr;
    bool lapses = false;
  };
  struct Waiter {
    size_t bytes = 0;
    absl::Duration until;
    std::function<void(Share)> go;
  };

  explicit State(const QuotaLimits& its) : limits(its) {}

  Share Add(size_t bytes);
  size_t CutSlowHolders(absl::Duration now);
  void Run();

  const QuotaLimits limits;
  std::mutex mutex;
  std::condition_variable changed;
  std::list<Holder> holders;  // oldest first
  std::list<Waiter> waiters;  // oldest first
  size_t held_bytes = 0;
  bool stopping = false;
};

class Quota::Held final : public Room {
 public:
  Held(std::shared_ptr<State> state, std::list<State::Holder>::iterator holder)
      : state_(std::move(state)), holder_(holder) {}
  ~Held() override {
    const std::lock_guard lock(state_->mutex);
    state_->held_bytes -= holder_->bytes;
    state_->holders.erase(holder_);
    if (!state_->waiters.empty()) state_->changed.notify_one();
  }

  void WhenTooSlow(std::function<void()> cut) override {
    const std::lock_guard lock(state_->mutex);
    holder_->cut = std::move(cut);
  }
  void LapseWhenTooSlow() override {
    const std::lock_guard lock(state_->mutex);
    holder_->lapses = true;
  }
  bool lapsed() const override {
    const std::lock_guard lock(state_->mutex);
    return holder_->lapses && holder_->bytes == 0;
  }

 private:
  const std::shared_ptr<State> state_;
  const std::list<State::Holder>::iterator holder_;
};

Share Quota::State::Add(size_t bytes) {
  held_bytes += bytes;
  holders.push_back({.bytes = bytes, .since = SteadyTime()});
  return std::make_shared<Held>(shared_from_this(), std::prev(holders.end()));
}

size_t Quota::State::CutSlowHolders(absl::Duration now) {
  size_t count = 0;
  for (Holder& holder : holders) {
    if (now - holder.since < limits.slow_after) break;
    if (holder.lapses) held_bytes -= std::exchange(holder.bytes, 0);
    if (!holder.cut) continue;
    std::exchange(holder.cut, nullptr)();
    ++count;
  }
  return count;
}

void Quota::State::Run() {
  std::unique_lock lock(mutex);
  for (;;) {
    changed.wait(lock, [this] { return stopping || !waiters.empty(); });
    if (waiters.empty()) return;
    const absl::Duration now = SteadyTime();
    const bool fits = !stopping && (held_bytes == 0 || held_bytes + waiters.front().bytes <= limits.bytes);
    const auto next =
        std::ranges::find_if(waiters, [&](const Waiter& one) { return fits || stopping || one.until <= now; });
    if (next != waiters.end()) {
      std::function<void(Share)> go = std::move(next->go);
      Share share = fits ? Add(next->bytes) : nullptr;
      waiters.erase(next);
      lock.unlock();
      std::exchange(go, nullptr)(std::move(share));
      lock.lock();
    } else if (const size_t cut = CutSlowHolders(now); cut > 0) {
      lock.unlock();  // the log can block
      LOG(WARNING) << "slow_callers_cut count=" << cut;
      lock.lock();
    } else {
      changed.wait_for(lock, kAgeCheckInterval);
    }
  }
}

Quota::Quota(const char* name, QuotaLimits limits)
    : state_(std::make_shared<State>(limits)), thread_([this, name] {
        pthread_setname_np(pthread_self(), name);
        state_->Run();
      }) {}

Share Quota::TryTake(size_t bytes) {
  const std::lock_guard lock(state_->mutex);
  const QuotaLimits& limits = state_->limits;
  const size_t after = state_->held_bytes + bytes;
  const bool fits = bytes <= limits.small_bytes ? after <= limits.bytes + limits.extra_bytes
                                                : after <= limits.bytes && state_->waiters.empty();
  return fits ? state_->Add(bytes) : nullptr;
}

Share Quota::Take(size_t bytes) {
  const std::lock_guard lock(state_->mutex);
  return state_->Add(bytes);
}

bool Quota::Await(size_t bytes, std::function<void(Share)> go, absl::Duration patience) {
  const std::lock_guard lock(state_->mutex);
  if (state_->stopping || state_->waiters.size() >= state_->limits.waiters_max) return false;
  state_->waiters.push_back({.bytes = bytes, .until = SteadyTime() + patience, .go = std::move(go)});
  state_->changed.notify_one();
  return true;
}

bool Quota::Post(std::function<void()> work) {
  return Await(0, [work = std::move(work)](const Share&) { work(); });
}

void Quota::Stop() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->stopping = true;
    state_->changed.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

}  // namespace fila::connections
