#include "client/short_reserve.h"

#include <algorithm>

namespace fila::client {

uint64_t ShortReserve::Limit(uint64_t reserve) const {
  if (!active()) return reserve;
  if (!task_time_) return 0;
  return std::min(reserve, places_ * static_cast<uint64_t>(kWork / std::max(*task_time_, Clock::duration(1))));
}

void ShortReserve::Took(uint64_t tasks, uint64_t marked) {
  if (marked > 0 && !active()) quiet_tasks_ *= 2;
  tasks_left_ = marked > 0 ? quiet_tasks_ : tasks_left_ - std::min(tasks_left_, tasks);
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
