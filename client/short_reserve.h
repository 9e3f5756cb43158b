// Limits how long a worker's prefetched tasks wait, and keeps them few while urgent ones come (work/policy.h).
//
// The rule: the tasks of a dequeue begin by its deadline, or the whole reserve goes back, so tasks never overtake each
// other. With an urgent task, that is within kWaitMax. To make returns rare, the worker then holds only what its
// handlers finish in kWork. So it also asks often enough to use up a rate.
#ifndef FILA_CLIENT_SHORT_RESERVE_H_
#define FILA_CLIENT_SHORT_RESERVE_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace fila::client {

// Not thread-safe. Tasks must begin in the order in which they came.
class ShortReserve {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr Clock::duration kWaitMax = std::chrono::milliseconds(50);
  static constexpr Clock::duration kWork = std::chrono::milliseconds(20);
  // The reserve is short until this many other tasks have come in a row. The number doubles each time that it was too
  // small. Otherwise, a task that comes rarely could meet a long reserve every time, and never begin.
  static constexpr uint64_t kFirstQuietTasks = 1000;

  explicit ShortReserve(uint64_t places) : places_(places) {}

  // Whether the reserve is short now.
  bool active() const { return tasks_left_ > 0; }
  // How many tasks to hold, for a worker that would like `reserve`.
  uint64_t Limit(uint64_t reserve) const;
  // When the reserve must go back; max: never.
  Clock::time_point deadline() const { return batches_.empty() ? Clock::time_point::max() : batches_.front().deadline; }

  // A dequeue has brought `tasks`, of which `marked` are urgent.
  void Took(uint64_t tasks, uint64_t marked);
  // The next `tasks` must begin within `wait`.
  void Expect(uint64_t tasks, Clock::time_point now, Clock::duration wait = kWaitMax);
  void Began();
  // A task has left its place after this time.
  void Handled(Clock::duration time);
  // The reserve has gone back. There is no new short one until a handler has ended.
  void Returned();

 private:
  struct Batch {
    uint64_t end;  // the value of begun_ when its last task has begun
    Clock::time_point deadline;
  };

  const uint64_t places_;
  uint64_t quiet_tasks_ = kFirstQuietTasks / 2;  // doubles before its first use
  uint64_t tasks_left_ = 0;
  uint64_t begun_ = 0;
  std::optional<Clock::duration> task_time_;  // a moving average
  std::deque<Batch> batches_;                 // their deadlines rise
};

}  // namespace fila::client

#endif  // FILA_CLIENT_SHORT_RESERVE_H_
