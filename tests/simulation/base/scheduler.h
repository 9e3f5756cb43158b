// Simulated time: a queue of actions, run in order of time. Actions for the same time run in the order they were added.
#ifndef FILA_TESTS_SIMULATION_BASE_SCHEDULER_H_
#define FILA_TESTS_SIMULATION_BASE_SCHEDULER_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "tests/simulation/base/violation.h"

namespace fila::sim {

// Not thread-safe.
class Scheduler {
 public:
  using Action = std::function<void()>;

  Micros now() const { return now_; }
  // Actions run so far.
  uint64_t steps() const { return steps_; }

  void At(Micros when, Action action) {
    size_t place = actions_.size();
    if (free_.empty()) {
      actions_.push_back(std::move(action));
    } else {
      place = free_.back();
      free_.pop_back();
      actions_[place] = std::move(action);
    }
    queue_.push_back({std::max(when, now_), ++sequence_, place});
    std::push_heap(queue_.begin(), queue_.end(), Later);
  }
  void After(Micros delay, Action action) { At(now_ + delay, std::move(action)); }

  // Runs the next action if it is due by `until`. Otherwise moves the clock to `until` and returns false.
  bool RunNext(Micros until) {
    if (queue_.empty() || queue_.front().at > until) {
      now_ = std::max(now_, until);
      return false;
    }
    std::pop_heap(queue_.begin(), queue_.end(), Later);
    const Item item = queue_.back();
    queue_.pop_back();
    now_ = item.at;
    ++steps_;
    const Action action = std::exchange(actions_[item.place], nullptr);
    free_.push_back(item.place);
    action();
    return true;
  }

 private:
  struct Item {
    Micros at = 0;
    uint64_t sequence = 0;
    size_t place = 0;  // in actions_
  };
  static bool Later(const Item& a, const Item& b) { return a.at != b.at ? a.at > b.at : a.sequence > b.sequence; }

  std::vector<Item> queue_;      // a heap; its items are small because they move often
  std::vector<Action> actions_;  // empty at free places
  std::vector<size_t> free_;     // places in actions_
  Micros now_ = 0;
  uint64_t sequence_ = 0;
  uint64_t steps_ = 0;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_BASE_SCHEDULER_H_
