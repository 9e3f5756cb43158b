// Nothing starves: in each lane, the tasks that keep coming back and the other ready ones are delivered in turns.
#include <algorithm>

#include "server/queue/rules/rotation.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kStarves[] = "no ready task starves";

}  // namespace

void QueueOracle::PlaceReturned() {
  ++placings_;
  std::erase_if(returning_, [&](const std::string& key) {
    const auto known = tasks_.find(key);
    if (known == tasks_.end() || known->second.state != Task::State::kReady) return true;
    Task& task = known->second;
    if (!IsDue(task)) return false;
    const bool rotates = apply_version_ >= queue::kApplyVersionOfRotations && !task.suspect && !task.resumes &&
                         (task.attempt - task.attempts_forgiven + task.snoozes - task.snoozes_forgiven > 1 ||
                          task.released.size() > queue::kReleasesInPlaceMax) &&
                         (task.group.empty() || !queues_.at(task.queue).ordered_groups);
    task.rotating_since = !rotates ? 0 : task.was_released ? task.rotating_since : placings_;
    task.passed = false;
    return true;
  });
}

void QueueOracle::CheckTurn(const Task& leased) {
  if (!due_handled_ || leased.suspect) return;
  const bool ordered = !leased.group.empty() && queues_.at(leased.queue).ordered_groups;
  if (leased.resumes && !ordered) return;  // it passes the others, and takes the turn of neither side
  const bool rotates = leased.rotating_since != 0;
  for (auto& [key, task] : tasks_) {
    if (task.state != Task::State::kReady || &task == &leased || task.priority != leased.priority) continue;
    if (task.group != leased.group || task.queue != leased.queue || task.suspect || !IsDue(task)) continue;
    const Task* newer = task.outran_from == 0 ? nullptr : FindReplaceable(task.queue, task.replace_key);
    if (newer != nullptr && newer != &task && WasChosenForKey(*newer)) continue;  // for OutrunUndelivered
    const bool same_side = rotates == (task.rotating_since != 0);
    if (same_side && rotates) {
      Require(leased.rotating_since <= task.rotating_since, kStarves, "task ", leased.id, " came back after ", key);
    } else if (same_side) {
      Require(leased.place < task.place, "the tasks of a group keep their order", "task ", leased.id, " passes ", key);
    } else {
      Require(ordered ? rotates : !task.passed, kStarves, "task ", leased.id, " takes the turn of ", key);
    }
    task.passed = !same_side && !ordered;
  }
}

}  // namespace fila::sim
