// Groups share the workers: a free slot goes to the group that holds the fewest tasks for its weight
// (docs/internals/task-rules.md, Order).
#include <algorithm>
#include <cmath>
#include <map>
#include <string>

#include "server/queue/rows/lookup.h"
#include "server/queue/rows/rows.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kShares[] = "a free slot goes to the group that holds the fewest tasks";
constexpr char kResumesFirst[] = "a task that resumes comes first among equals";
constexpr double kTurnsPerSurplusTask = 16;

// The number of the turn with which the task's lane, or the line, waits.
uint64_t TurnOf(const queue::Table& table, const queue::QueueRow& counts, const std::string& task_id) {
  std::string key;
  std::string bytes;
  queue::TaskRow row;
  if (!queue::FindRows(table, counts.number, task_id, &key, &bytes, &row) || row.lane == 0) return counts.turn;
  table.Get(queue::NumberKey(queue::RowKind::kLane, row.lane, &key), &bytes);
  return queue::DecodeLane(bytes).turn.number();
}

}  // namespace

void QueueOracle::CheckShare(const std::vector<const Task*>& so_far) {
  const Task& leased = *so_far.back();
  if (apply_version_ < queue::kApplyVersionOfShares || !due_handled_ || leased.suspect) return;
  std::map<std::string, int64_t> held;  // before this delivery
  std::vector<const Task*> rivals;
  for (const auto& [key, task] : tasks_) {
    if (task.state == Task::State::kEnded || task.queue != leased.queue || &task == &leased) continue;
    // A dequeue chooses its suspect apart, after the other tasks.
    const bool came_later = task.suspect && std::ranges::count(so_far, &task) > 0;
    if (task.state == Task::State::kLeased && !came_later) ++held[task.group];
    if (IsDue(task) && !task.suspect && task.priority == leased.priority) rivals.push_back(&task);
  }
  const GroupModel& groups = queues_.at(leased.queue).groups;
  const int64_t weight = groups.WeightOf(leased.group);
  const auto can_go = [&](const Task& rival) {
    if (MustWaitForGroup(rival) || MayPassForRate(leased, rival)) return false;
    // A suspect that has used up its group's rate may have pushed out a task that was counted for that group.
    const auto is_its_suspect = [&](const Task* task) { return task->suspect && task->group == rival.group; };
    if (groups.OpensUs(rival.group) > now_.cluster_time_us && std::ranges::any_of(so_far, is_its_suspect)) return false;
    return !rival.group.empty() || !IsSweeping(leased.queue);  // purged leases count for the line until they are swept
  };
  int64_t surplus = 0;
  const Task* lightest = nullptr;
  const Task* resuming = nullptr;
  for (const Task* rival : rivals) {
    const int64_t fair = weight * held[rival->group];
    const int64_t of_rival = groups.WeightOf(rival->group);
    const int64_t beyond = held[leased.group] - fair / of_rival;
    if (beyond > surplus && can_go(*rival)) {
      surplus = beyond;
      lightest = rival;
    }
    const bool is_equal = held[leased.group] * of_rival == fair;
    if (is_equal && !leased.resumes && PassesRates(*rival) && can_go(*rival)) resuming = rival;
  }
  if (lightest == nullptr) {
    return Require(resuming == nullptr, kResumesFirst, "task ", leased.id, " passes ", resuming ? resuming->id : "");
  }
  // The lightest group has waited for one turn at least.
  const uint64_t waited = TurnsWaited(leased);
  const int64_t by_weight = (surplus + weight - 1) / weight;
  Require(static_cast<double>(waited) >= std::pow(kTurnsPerSurplusTask, by_weight), kShares, "task ", leased.id,
          " passes ", lightest->id, " after ", waited, " turns, although its group holds ", held[leased.group],
          " tasks with weight ", weight, ", and the other ", held[lightest->group]);
}

// Parking and waking lanes use up turns too, and the rules leave open when that happens.
uint64_t QueueOracle::TurnsWaited(const Task& leased) {
  const uint64_t now = queue::FindQueue(replay_.After(commands_done_), leased.queue).value().next_turn;
  const queue::MapTable before = replay_.After(commands_done_ - 1);
  return now - TurnOf(before, queue::FindQueue(before, leased.queue).value(), leased.id);
}

bool QueueOracle::IsSweeping(const std::string& queue) {
  if (!queues_.at(queue).was_purged) return false;
  const queue::QueueRow counts = queue::FindQueue(replay_.After(commands_done_ - 1), queue).value();
  return queues_.at(queue).was_purged = counts.oldest < counts.removed_below;
}

}  // namespace fila::sim
