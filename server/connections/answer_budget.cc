#include "server/connections/answer_budget.h"

#include <pthread.h>

#include <utility>

#include "common/log.h"

namespace fila::connections {

AnswerBudget::Share::~Share() {
  const std::lock_guard lock(budget_->mutex_);
  budget_->used_ -= holder_->bytes;
  budget_->holders_.erase(holder_);
  if (!budget_->waiters_.empty()) budget_->changed_.notify_one();
}

void AnswerBudget::Share::WhenTooSlow(std::function<void()> cut) {
  const std::lock_guard lock(budget_->mutex_);
  holder_->cut = std::move(cut);
}

AnswerBudget::AnswerBudget(AnswerLimits limits) : limits_(limits), thread_([this] { Run(); }) {}

AnswerBudget::~AnswerBudget() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_one();
  }
  thread_.join();
}

// Never destroyed, because gRPC's threads can drop shares until the process ends.
AnswerBudget& AnswerBudget::OfProcess() {
  static auto* const budget = new AnswerBudget();
  return *budget;
}

AnswerShare AnswerBudget::TryTake(size_t bytes) {
  const std::lock_guard lock(mutex_);
  const bool fits = bytes <= limits_.small_bytes ? used_ + bytes <= limits_.bytes + limits_.extra_bytes
                                                 : used_ + bytes <= limits_.bytes && waiters_.empty();
  return fits ? Add(bytes) : nullptr;
}

AnswerShare AnswerBudget::Take(size_t bytes) {
  const std::lock_guard lock(mutex_);
  return Add(bytes);
}

void AnswerBudget::Await(size_t bytes, std::function<void(SharePtr)> granted) {
  const std::lock_guard lock(mutex_);
  waiters_.push_back({bytes, std::move(granted)});
  changed_.notify_one();
}

AnswerShare AnswerBudget::Add(size_t bytes) {
  used_ += bytes;
  return std::make_shared<Share>(this, holders_.insert(holders_.end(), {.bytes = bytes, .since = Clock::now()}));
}

size_t AnswerBudget::CutSlowCallers() {
  const Clock::time_point too_old = Clock::now() - limits_.patience;
  size_t count = 0;
  for (Holder& holder : holders_) {
    if (holder.since > too_old) break;
    if (!holder.cut) continue;
    std::exchange(holder.cut, nullptr)();
    ++count;
  }
  return count;
}

void AnswerBudget::Run() {
  pthread_setname_np(pthread_self(), "answers");
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (waiters_.empty()) {
      changed_.wait(lock);
    } else if (used_ > 0 && used_ + waiters_.front().bytes > limits_.bytes) {
      const size_t cut = CutSlowCallers();
      if (cut == 0) {
        changed_.wait_for(lock, limits_.patience / 10);
        continue;
      }
      lock.unlock();  // the log can block
      LOG(WARNING) << "slow_callers_cut count=" << cut;
      lock.lock();
    } else {
      Waiter next = std::move(waiters_.front());
      waiters_.pop_front();
      SharePtr share = Add(next.bytes);
      lock.unlock();
      std::exchange(next.granted, nullptr)(std::move(share));
      lock.lock();
    }
  }
}

}  // namespace fila::connections
