#include "server/node/loop/inbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/node/base/clock.h"

namespace fila::node {
namespace {

struct Bound {
  uint64_t events;
  uint64_t bytes;
};

constexpr Bound BoundOf(Lane lane) {
  switch (lane) {
    case Lane::kCalls:
      return {kInboxCallsMax, kInboxCallBytesMax};
    case Lane::kUpdates:
      return {kInboxUpdatesMax, kInboxUpdateBytesMax};
    case Lane::kPeers:
      return {kInboxPeerEventsMax, kInboxPeerBytesMax};
  }
  return {0, 0};
}

}  // namespace

bool Inbox::Push(Lane lane, uint64_t bytes, Arrival&& arrival) {
  const Bound bound = BoundOf(lane);
  std::unique_lock lock(mutex_);
  Load& load = loads_[static_cast<size_t>(lane)];
  if (load.events >= bound.events || load.bytes + bytes > bound.bytes) return false;
  load.events += 1;
  load.bytes += bytes;
  (lane == Lane::kPeers ? front_ : calls_).push_back(std::move(arrival));
  Wake(std::move(lock));
  return true;
}

void Inbox::PushOwn(replica::Event event) {
  std::unique_lock lock(mutex_);
  front_.push_back({.event = std::move(event), .done = nullptr});
  Wake(std::move(lock));
}

void Inbox::PushBehindCalls(Arrival arrival) {
  std::unique_lock lock(mutex_);
  calls_.push_back(std::move(arrival));
  Wake(std::move(lock));
}

void Inbox::Wake(std::unique_lock<std::mutex> lock) {
  if (turn_ != Turn::kFree || !std::exchange(asleep_, false)) return;
  lock.unlock();  // or the thread would wake up only to wait for the lock
  alarm_.Ring();
}

void Inbox::SetAlarm(absl::Time at) {
  if (std::exchange(alarm_at_, at) != at) alarm_.Set(at - MonotonicNow());
}

bool Inbox::HasSomething() const {
  return closed_ || !front_.empty() || !calls_.empty() || next_call_ < taken_calls_.size();
}

bool Inbox::Take(std::optional<absl::Time> wake_at, std::vector<Arrival>* arrivals) {
  arrivals->clear();
  {
    std::unique_lock lock(mutex_);
    wake_at_ = wake_at.value_or(absl::InfiniteFuture());
    turn_ = Turn::kFree;
    while (turn_ == Turn::kBorrowed || (!HasSomething() && MonotonicNow() < wake_at_)) {
      SetAlarm(turn_ == Turn::kBorrowed ? absl::InfiniteFuture() : wake_at_);
      asleep_ = true;
      lock.unlock();
      const bool expired = alarm_.Sleep();
      lock.lock();
      if (expired) alarm_at_.reset();
    }
    turn_ = Turn::kLoop;
    if (closed_) return false;
    arrivals->swap(front_);
    loads_[static_cast<size_t>(Lane::kPeers)] = {};
    if (next_call_ == taken_calls_.size()) {
      taken_calls_.clear();
      taken_calls_.swap(calls_);
      next_call_ = 0;
      loads_[static_cast<size_t>(Lane::kCalls)] = {};
      loads_[static_cast<size_t>(Lane::kUpdates)] = {};
    }
  }
  const size_t count = std::min(kCallsPerRoundMax, taken_calls_.size() - next_call_);
  const auto first = taken_calls_.begin() + static_cast<ptrdiff_t>(next_call_);
  std::move(first, first + static_cast<ptrdiff_t>(count), std::back_inserter(*arrivals));
  next_call_ += count;
  return true;
}

bool Inbox::Borrow() {
  std::lock_guard lock(mutex_);
  if (turn_ != Turn::kFree || HasSomething()) return false;
  turn_ = Turn::kBorrowed;
  return true;
}

void Inbox::GiveBack(absl::Time wake_at) {
  std::unique_lock lock(mutex_);
  turn_ = Turn::kFree;
  wake_at_ = wake_at;
  if (HasSomething()) return Wake(std::move(lock));
  SetAlarm(wake_at);
}

void Inbox::Close() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  Wake(std::move(lock));
}

}  // namespace fila::node
