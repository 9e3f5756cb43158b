// Notes (notes.h) on what a command has left in a queue, each with the command that does the rest.
#ifndef FILA_CLIENT_CLI_QUEUES_LEFTOVERS_H_
#define FILA_CLIENT_CLI_QUEUES_LEFTOVERS_H_

#include <optional>
#include <string>
#include <vector>

#include "client/cli/base/command.h"
#include "client/cli/queues/task_choice.h"

namespace fila::cli {

// Construct it after the change. Each method writes nothing if nothing is left.
class Leftovers {
 public:
  Leftovers(const Common& common, Console& console, const std::string& queue);

  void PausedEnqueues();
  // The pauses that hold back the tasks of this group. Empty: those without a group. Unset: all tasks.
  void PausedDeliveries(const std::optional<std::string>& group);
  void PausesOf(const TasksSettings& tasks);
  // For tasks whose state needs another of the commands run, redrive and rerun.
  void NotStarted(const std::vector<std::string>& task_ids);
  void NotErased(const TasksSettings& tasks);
  void History();
  void LeasedOfGroup(const std::string& group);
  void DelayedOfGroup(const std::string& group);
  // Those that are stricter than a group's own.
  void LimitsOfQueue(const v1::GroupSettings& own);
  void TasksOfSchedule(const std::string& schedule);
  // For `fila task cancel mail 17`, which names two tasks, and for a task of another queue.
  void QueueAmongIds(const TasksSettings& tasks);

 private:
  bool HasHistory() const;
  // Empty if the task is not found.
  v1::GetTaskResponse Get(const std::string& task_id);
  bool Has(const std::string& group, v1::TaskState state);
  // Enough ids for a note. The search is bounded, so it can miss tasks in a long queue.
  std::vector<std::string> Find(const v1::TaskFilter& filter, const std::string& id_prefix = "");

  client::Client client_;
  Console& console_;
  const std::string queue_;
  const v1::GetQueueStatsResponse stats_;  // empty if they can't be read
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_LEFTOVERS_H_
