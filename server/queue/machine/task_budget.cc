// Rule 18: the work of an entry is bounded. Once it has used up its budget, it puts off its further commands, and the
// leader proposes them again. A command that has begun is always done whole.
#include <utility>

#include "server/queue/machine/task_machine.h"

namespace fila::queue {
namespace {

// Small commands go on until the entry has used twice its budget, so that heavy ones don't hold up other queues.
constexpr size_t kSmallCommandBytes = 1024;
constexpr uint64_t kSmallCommandTasks = 16;

}  // namespace

bool TaskMachine::IsOverBudget(const Command& command, size_t bytes) {
  if (entry_.version < kApplyVersionOfBudgets) return false;
  // These must keep their order, and the size of the entry bounds their work.
  if (command.has_enqueue() || command.has_enqueue_several() || command.has_restore() || command.has_verify())
    return false;
  // The first one runs whatever came before it, so every entry makes progress.
  if (!std::exchange(has_run_one_, true) || !(2 * ledger_.work()).Reaches(budget_)) return false;
  const CachedQueue* queue = command.has_lease() ? queues_.Find(command.lease().queue()) : nullptr;
  if (command.has_release() && entry_.version >= kApplyVersionOfRefunds)
    queue = queues_.Find(command.release().queue());
  // Closing or opening a group moves up to ten lanes, so such a command must begin in the first half of the budget.
  const bool moves_groups = command.nack().whole_group() || (queue != nullptr && rules_.HasGates(*queue));
  if (!moves_groups && !ledger_.work().Reaches(budget_)) return false;
  if (ledger_.work().Reaches(2 * budget_) || bytes > kSmallCommandBytes || command.has_revoke()) return true;
  const storage::v1::ChangeSetCommand& of_set = command.change_set();
  if (std::cmp_greater(of_set.cancel().members_size() + of_set.redrive().members_size(), kSmallCommandTasks))
    return true;
  if (!command.has_lease()) return command.redrive().max_tasks() > kSmallCommandTasks;
  return queue != nullptr && std::min<uint64_t>(command.lease().max_tasks(), queue->row.ready) > kSmallCommandTasks;
}

}  // namespace fila::queue
