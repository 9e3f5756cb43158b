// Schedules add tasks at regular times (docs/internals/task-rules.md). The leader's clock decides when; this makes sure
// that each tick counts once.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_SCHEDULES_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_SCHEDULES_H_

#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/operations/enqueuer.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/key_index.h"
#include "server/queue/machine/state/repeats.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class Schedules {
 public:
  Schedules(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, TaskCounts& counts,
            Repeats& repeats, KeyIndex& keys, const TaskStates& states, Enqueuer& enqueuer)
      : entry_(entry),
        ledger_(ledger),
        meta_(meta),
        queues_(queues),
        counts_(counts),
        repeats_(repeats),
        keys_(keys),
        states_(states),
        enqueuer_(enqueuer) {}

  void Change(const storage::v1::ChangeScheduleCommand& command, storage::v1::CommandResult* result);
  void Tick(const storage::v1::TickCommand& command, storage::v1::TickOutcome* outcome);
  // After an enqueue: if it comes from RunSchedule, later ticks must not overlap its task.
  void NoteRun(const EnqueueView& command);

 private:
  void ChangeOnce(const storage::v1::ChangeScheduleCommand& command, storage::v1::ScheduleOutcome* outcome);
  void Redefine(const storage::v1::ChangeScheduleCommand& command, storage::v1::ScheduleState* state,
                storage::v1::ScheduleOutcome* outcome);
  void AddTasksOf(const storage::v1::Tick& tick, storage::v1::ScheduleState* state, storage::v1::TickOutcome* outcome);
  bool WouldOverlap(storage::v1::ScheduleState* state);
  // Lets the schedule follow this task of its own through replacements.
  void NoteKeyedTask(std::string_view task_id, storage::v1::ScheduleState* state);
  void ForgetEndedRuns(storage::v1::ScheduleState* state);
  // Whether this task of the schedule's queue is ready, delayed or leased.
  bool IsUnderWay(const storage::v1::ScheduleState& state, std::string_view task_id);
  bool Find(std::string_view name, storage::v1::ScheduleState* state);
  void Put(const storage::v1::ScheduleState& state);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  TaskCounts& counts_;
  Repeats& repeats_;
  KeyIndex& keys_;
  const TaskStates& states_;
  Enqueuer& enqueuer_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_SCHEDULES_H_
