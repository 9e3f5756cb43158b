// Limits how long a worker's prefetched tasks wait, and how many there are.
//
// The rule: the tasks of a dequeue begin by its deadline, or the whole reserve goes back, so tasks never overtake each
// other. To make returns rare, the reserve is no longer than the least patient of the recent tasks allows
// (work/policy.h). So the worker also asks often enough to use up a rate.
#ifndef FILA_CLIENT_CPP_WORK_SHORT_RESERVE_H_
#define FILA_CLIENT_CPP_WORK_SHORT_RESERVE_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace fila::client {

// Not thread-safe. Tasks must begin in the order in which they came.
class ShortReserve {
 public:
  using Clock = std::chrono::steady_clock;

  // The patience of an urgent task, and how long its reserve lasts. More patient tasks get the same share.
  static constexpr Clock::duration kWaitMax = std::chrono::milliseconds(50);
  static constexpr Clock::duration kWork = std::chrono::milliseconds(20);
  // A task's patience counts until this many more patient ones have come in a row. The number doubles each time.
  // Otherwise, a task that comes rarely could meet a long reserve every time, and never begin.
  static constexpr uint64_t kFirstQuietTasks = 1000;

  explicit ShortReserve(uint64_t places) : places_(places) {}

  // How many tasks to hold, for a worker that would like `reserve`.
  uint64_t Limit(uint64_t reserve) const;
  // When the reserve must go back; max: never.
  Clock::time_point deadline() const { return batches_.empty() ? Clock::time_point::max() : batches_.front().deadline; }

  // A dequeue has brought `tasks`, with this least patience among them; max: unlimited.
  void Took(uint64_t tasks, Clock::duration patience);
  // The next `tasks` must begin within `wait`.
  void Expect(uint64_t tasks, Clock::time_point now, Clock::duration wait = kWaitMax);
  void Began();
  // A task has left its place after this time.
  void Handled(Clock::duration time);
  // The reserve has gone back. Urgent tasks get no new one until a handler has ended.
  void Returned();

 private:
  struct Batch {
    uint64_t end;  // the value of begun_ when its last task has begun
    Clock::time_point deadline;
  };

  const uint64_t places_;
  uint64_t quiet_tasks_ = kFirstQuietTasks;
  Clock::duration patience_ = Clock::duration::max();  // the least of the recent tasks
  uint64_t tasks_left_ = 0;                            // until that no longer counts
  uint64_t begun_ = 0;
  std::optional<Clock::duration> task_time_;  // a moving average
  std::deque<Batch> batches_;                 // their deadlines rise
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SHORT_RESERVE_H_
