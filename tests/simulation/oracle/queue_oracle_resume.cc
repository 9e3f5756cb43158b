// A task that is interrupted after a new checkpoint resumes (docs/internals/task-rules.md, Resuming).
#include <algorithm>
#include <tuple>

#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr uint32_t kAttemptsWithoutLimit = 20;
constexpr int kQuickReturnsInARow = 10;

}  // namespace

void QueueOracle::KeepCheckpoint(const storage::v1::Lease& lease, Task* task) const {
  if (!lease.has_checkpoint() || apply_version_ < queue::kApplyVersionOfCheckpoints) return;
  task->advanced |= lease.checkpoint() != task->checkpoint && apply_version_ >= queue::kApplyVersionOfResuming;
  task->checkpoint = lease.checkpoint();
}

bool QueueOracle::CanSpareAttempts(const Task& task, uint32_t used) const {
  const uint32_t of_queue = queues_.at(task.queue).max_attempts;
  const uint32_t limit = of_queue != 0 ? of_queue : kAttemptsWithoutLimit;
  const uint32_t counted = used - task.attempts_forgiven;
  return 2 * counted <= limit && counted + 2 <= limit;
}

void QueueOracle::AcquitIfAdvanced(Task* task) const {
  if (task->advanced && CanSpareAttempts(*task, task->attempt - 1)) task->suspect = task->alone = false;
}

void QueueOracle::HandBack(Task* task) const {
  task->resumes = false;
  if (!task->advanced || task->suspect) return;
  const bool quick = now_.cluster_time_us - task->leased_us < 60 * kSecond;
  task->quick_returns = quick ? task->quick_returns + 1 : 0;
  task->resumes = task->quick_returns <= kQuickReturnsInARow;
}

bool QueueOracle::PassesRates(const Task& task) const {
  if (!task.resumes) return false;
  if (task.group.empty() || !queues_.at(task.queue).ordered_groups) return true;
  const auto order = [](const Task& of) { return std::tuple(-int64_t{of.priority}, of.rotating_since == 0, of.place); };
  return std::ranges::none_of(tasks_, [&](const auto& known) {
    const Task& other = known.second;
    return IsDue(other) && !other.suspect && other.queue == task.queue && other.group == task.group &&
           order(other) < order(task);
  });
}

int64_t QueueOracle::GroupOpensUs(const Task& task) const {
  const GroupModel& groups = queues_.at(task.queue).groups;
  return PassesRates(task) ? groups.StoppedUntilUs(task.group) : groups.OpensUs(task.group);
}

// The model has no exact bucket for a queue's rate. CheckHolds finds the tasks that wait although it has a token.
bool QueueOracle::MayPassForRate(const Task& leased, const Task& waiting) const {
  return leased.resumes && queues_.at(leased.queue).limits.deliveries_per_1000s() != 0 && !PassesRates(waiting);
}

}  // namespace fila::sim
