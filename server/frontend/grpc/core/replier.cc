#include "server/frontend/grpc/core/replier.h"

#include <chrono>
#include <utility>

namespace fila::api {
namespace {

// Flush after this many outcomes, so that a long queue of single answers doesn't delay streams.
constexpr size_t kItemsPerFlush = 256;
// Keep the memory of at most this many items for the next round.
constexpr size_t kItemsKept = 4096;
// After a silence of this long, the thread that brings an outcome also handles it. Waking the replier's thread would
// take longer than the answer.
constexpr std::chrono::microseconds kSilence{200};
// Only if its payloads are at most this large. Encoding more would block the node's loop for too long.
constexpr size_t kQuickBytesMax = 64 << 10;

void FlushAll(std::vector<OutcomeSink*>& sinks) {
  for (OutcomeSink* sink : sinks) sink->OnFlush();
  sinks.clear();
}

}  // namespace

Replier::Replier() : thread_([this] { Run(); }) {}

Replier::~Replier() { Stop(); }

void Replier::Push(OutcomeSink* sink, uint64_t slot, CallOutcome&& outcome) {
  Add({.sink = sink, .slot = slot, .outcome = std::move(outcome), .work = {}});
}

void Replier::Post(std::function<void()> work) {
  Add({.sink = nullptr, .slot = 0, .outcome = {}, .work = std::move(work)});
}

void Replier::PostAt(std::chrono::steady_clock::time_point when, std::function<void()> work) {
  std::unique_lock lock(mutex_);
  if (ended_) {
    lock.unlock();
    return work();
  }
  const auto added = later_.emplace(when, std::move(work));
  const bool is_next = added == later_.begin();
  lock.unlock();
  if (is_next) changed_.notify_one();
}

void Replier::QueueDue() {
  while (!later_.empty() && (stopping_ || later_.begin()->first <= std::chrono::steady_clock::now())) {
    items_.push_back({.outcome = {}, .work = std::move(later_.extract(later_.begin()).mapped())});
  }
}

void Replier::Add(Item item) {
  const auto now = std::chrono::steady_clock::now();
  {
    std::unique_lock lock(mutex_);
    const bool quiet = now - std::exchange(last_added_, now) > kSilence;
    // After a burst, the next outcome probably begins another one, and one response can answer them all.
    const bool was_quiet = std::exchange(last_was_quiet_, quiet);
    const bool shares = !was_quiet && !item.outcome.result.has_lease();
    const bool alone = quiet && !shares && idle_ && items_.empty() && !handling_here_ && IsQuick(item);
    if (!ended_ && !alone) {
      items_.push_back(std::move(item));
      const bool asleep = std::exchange(idle_, false);
      lock.unlock();  // or the thread would wake up only to wait for the lock
      if (asleep) changed_.notify_one();
      return;
    }
    handling_here_ = true;
  }
  std::vector<Item> alone;
  alone.push_back(std::move(item));
  Handle(alone);
  std::lock_guard lock(mutex_);
  handling_here_ = false;
  if (!items_.empty() || stopping_) changed_.notify_one();  // the thread waits for this
}

bool Replier::IsQuick(const Item& item) {
  if (item.sink == nullptr) return false;
  size_t bytes = 0;
  for (const storage::v1::LeasedTaskOutcome& task : item.outcome.result.lease().tasks()) bytes += task.payload().size();
  return bytes <= kQuickBytesMax;
}

void Replier::Stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void Replier::Run() {
  std::vector<Item> taken;
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      for (QueueDue(); (items_.empty() && !stopping_) || handling_here_; QueueDue()) {
        idle_ = true;
        if (later_.empty()) {
          changed_.wait(lock);
        } else {
          changed_.wait_until(lock, later_.begin()->first);
        }
      }
      idle_ = false;
      if (items_.empty()) {
        ended_ = true;
        return;
      }
      taken.swap(items_);
    }
    Handle(taken);
    taken.clear();
    if (taken.capacity() > kItemsKept) std::vector<Item>().swap(taken);
  }
}

void Replier::Handle(std::vector<Item>& items) {
  std::vector<OutcomeSink*> to_flush;
  size_t since_flush = 0;
  for (Item& item : items) {
    if (item.sink == nullptr) {
      item.work();
    } else if (item.sink->OnOutcome(item.slot, std::move(item.outcome)) == OutcomeSink::After::kFlush) {
      to_flush.push_back(item.sink);
    }
    if (++since_flush < kItemsPerFlush) continue;
    FlushAll(to_flush);
    since_flush = 0;
  }
  FlushAll(to_flush);
}

}  // namespace fila::api
