// Keeps a worker's reserve short while its queue has tasks with LeasedTask.no_reserve. A rate counts deliveries, so it
// holds for the starts of handlers only if each start follows its delivery closely.
//
// The rule: if a dequeue brings such a task, all its tasks begin within kWaitMax, or the whole reserve goes back. To
// make that rare, the worker then holds only what its handlers finish in kWork. So it also asks often enough to use up
// a rate. Tasks never overtake each other. client/python/fila/_short_reserve.py has the same rule.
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

  // A dequeue has brought `tasks`, of which `marked` have no_reserve.
  void Took(uint64_t tasks, uint64_t marked);
  // After a dequeue with marked tasks: the next `tasks` must begin within kWaitMax.
  void Expect(uint64_t tasks, Clock::time_point now);
  void Began();
  // A task has left its place after this time.
  void Handled(Clock::duration time);
  // The reserve has gone back. There is no new one until a handler has ended.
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
  std::deque<Batch> batches_;                 // those of the last kWaitMax at most
};

}  // namespace fila::client

#endif  // FILA_CLIENT_SHORT_RESERVE_H_
