#include "client/cpp/work/short_reserve.h"

#include <algorithm>

namespace fila::client {

uint64_t ShortReserve::Limit(uint64_t reserve) const {
  if (patience_ == Clock::duration::max()) return reserve;
  if (!task_time_) return patience_ > kWaitMax ? reserve : 0;
  const auto work = std::chrono::duration<double, std::nano>(patience_) / kWaitMax * kWork;
  const auto rounds = static_cast<uint64_t>(work / std::max(*task_time_, Clock::duration(1)));
  return std::min(reserve, places_ * std::min(rounds, reserve));
}

void ShortReserve::Took(uint64_t tasks, Clock::duration patience) {
  tasks_left_ -= std::min(tasks_left_, tasks);
  if (patience > patience_) {
    if (tasks_left_ > 0) return;
    quiet_tasks_ *= 2;
  }
  patience_ = patience;
  tasks_left_ = quiet_tasks_;
}

void ShortReserve::Expect(uint64_t tasks, Clock::time_point now, Clock::duration wait) {
  while (!batches_.empty() && batches_.back().deadline > now + wait) batches_.pop_back();
  batches_.push_back({.end = begun_ + tasks, .deadline = now + wait});
}

void ShortReserve::Began() {
  ++begun_;
  while (!batches_.empty() && batches_.front().end <= begun_) batches_.pop_front();
}

void ShortReserve::Handled(Clock::duration time) {
  task_time_ = task_time_ ? *task_time_ + (time - *task_time_) / 16 : time;
}

void ShortReserve::Returned() {
  batches_.clear();
  task_time_.reset();
}

}  // namespace fila::client
