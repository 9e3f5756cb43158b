// Rule 17: decides whether a task is new, a repeat or refused, and adds the new ones.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_ENQUEUER_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_ENQUEUER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/operations/debouncer.h"
#include "server/queue/machine/operations/group_room.h"
#include "server/queue/machine/operations/id_judge.h"
#include "server/queue/machine/operations/queue_book.h"
#include "server/queue/machine/operations/revoker.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/key_index.h"
#include "server/queue/machine/state/repeats.h"
#include "server/queue/machine/state/set_book.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"

namespace fila::queue {

// Not thread-safe.
class Enqueuer {
 public:
  // What comes to a queue; negative if it leaves.
  struct Load {
    int64_t tasks = 0;
    int64_t bytes = 0;
    // The limits that the newest task must fit. A replacement needs no place, and no room unless it is larger.
    bool needs_place = true;
    bool needs_room = true;
    std::map<std::string_view, uint64_t> keyed = {};  // the size of the newest task with each key
    struct NewTask {
      uint64_t content_hash = 0;
      std::string_view set;
    };
    std::map<std::string_view, NewTask> added = {};  // by id; only RefuseAll fills it
    GroupLoad groups = {};
    bool fits_group = true;  // the newest task does
  };
  using Loads = std::map<std::string_view, Load>;  // by queue

  Enqueuer(const AppliedEntry& entry, const Ledger& ledger, QueueCache& queues, Hints& hints, Repeats& repeats,
           SetBook& sets, KeyIndex& keys, TaskStates& states, Debouncer& debouncer, Revoker& revoker,
           QueueBook& queue_book, LaneIndex& lane_index, DeliveryRules& rules)
      : entry_(entry),
        ledger_(ledger),
        queues_(queues),
        hints_(hints),
        repeats_(repeats),
        sets_(sets),
        keys_(keys),
        states_(states),
        debouncer_(debouncer),
        revoker_(revoker),
        queue_book_(queue_book),
        ids_(entry, ledger, repeats, states),
        group_room_(entry, lane_index, rules, keys) {}

  void Enqueue(const EnqueueView& command, storage::v1::EnqueueOutcome* outcome);
  void Enqueue(const storage::v1::EnqueueCommand& command, storage::v1::EnqueueOutcome* outcome);
  // Each task by itself, or all or none (docs/internals/task-rules.md, Several queues).
  void EnqueueSeveral(const storage::v1::EnqueueSeveralCommand& command, storage::v1::EnqueueOutcome* outcome);
  // Checks one part of a command that adds all its tasks or none. Adds nothing, but counts the part in `loads`.
  bool Refuses(const storage::v1::EnqueueCommand& part, Loads* loads, storage::v1::EnqueueOutcome* outcome);
  // Adds such a part, once no part was refused.
  void AddChecked(const storage::v1::EnqueueCommand& part, storage::v1::EnqueueOutcome* outcome);
  // What leaves the queue if the command finishes this task.
  Load LoadOfFinishing(const CachedQueue& queue, const TaskRow& row);
  // Adds the task of a set that finishes, whatever the queue's limits are.
  void AddFollowUp(storage::v1::SetState* set);

 private:
  // Whether RefuseAll has found room in the tasks' groups. Only it sees all that a command frees there.
  enum class Groups : uint8_t { kUnchecked, kChecked };

  void Add(const EnqueueView& command, Groups groups, storage::v1::EnqueueOutcome* outcome);
  // The queue that knows the ids of these tasks; null if there is none.
  CachedQueue* FindQueueOf(const EnqueueView& command);
  CachedQueue* CreateQueueFor(const EnqueueView& command);
  void AddTask(CachedQueue* queue, const EnqueueView& command, uint32_t position, Groups groups,
               storage::v1::EnqueueOutcome* outcome);
  // Answers for a task whose id stays with `first`.
  void AddKnownTask(CachedQueue* queue, const EnqueueView& command, uint32_t position, const IdUse& use,
                    const TaskRow& first, storage::v1::EnqueueOutcome* outcome);
  // Notes that this one's set, or a plain call, wants the task that has its id. False if that set shares no tasks.
  bool Share(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task);
  // Lets the dead letter `row` run again, with the task's times. If its `set` has only counts, it joins that.
  void Redrive(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, storage::v1::SetState* set,
               TaskRow* row);
  // Adds a task that nothing stands against. `row` has its content's size and hash, and its sets.
  void AdmitTask(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, TaskRow* row);

  // Refuses all tasks if one must be refused. `queue` is null if it does not exist yet. `load` is what comes to it
  // before them; they are added to that.
  bool RefuseAll(CachedQueue* queue, const EnqueueView& command, Groups groups, Load* load,
                 storage::v1::EnqueueOutcome* outcome);
  // Reports that the task at `position` was not added. `queue` can be null unless it is full.
  void AddRefusal(const CachedQueue* queue, const EnqueueView& command, uint32_t position,
                  storage::v1::EnqueueExceptionKind why, storage::v1::EnqueueOutcome* outcome) const;
  // What the task counts towards its queue's max_bytes.
  uint64_t BytesOf(const EnqueueView& command, const TaskToAddView& task) const;
  // Whether a task of this size would not even fit into the empty queue.
  bool IsOversized(const CachedQueue& queue, uint64_t bytes) const;
  // Why the queue does not take this new task, if so: it is paused, it or the task's group is full, or it has
  // refused the task before, in a copy of the same command. `load` is what comes to the queue, this task included.
  std::optional<storage::v1::EnqueueExceptionKind> WhyRefused(CachedQueue* queue, const EnqueueView& command,
                                                              const TaskToAddView& task, const Load& load);
  // Whether this task, which repeats `first`, is refused because its set would finish without it.
  bool RefuseOutsider(CachedQueue* queue, const EnqueueView& command, const TaskToAddView& task, const TaskRow& first);
  // Returns false if the set takes no members, or has refused those of this call before.
  bool FindSetToJoin(std::string_view name, uint32_t call, storage::v1::SetState* set);
  // Adds a new task of this size, less the one that it replaces.
  void AddLoad(const CachedQueue& queue, const TaskToAddView& task, const IdUse& use, uint64_t bytes, Load* load);
  // Counts the task in its group, and returns whether it fits there. `first` is the task that has its id.
  bool AddToGroup(const CachedQueue& queue, const TaskToAddView& task, const IdUse& use, const TaskRow& first,
                  GroupLoad* load);
  // Whether this is too much for the queue.
  bool IsTooMuch(const CachedQueue& queue, const Load& load) const;
  // Why the first part that can't be added whole is refused, with the position of the task in the whole command.
  std::optional<storage::v1::EnqueueException> FirstRefusal(const storage::v1::EnqueueSeveralCommand& command);
  std::optional<storage::v1::EnqueueException> RefusalOfPart(const storage::v1::EnqueueCommand& part, Loads* loads);

  const AppliedEntry& entry_;
  const Ledger& ledger_;
  QueueCache& queues_;
  Hints& hints_;
  Repeats& repeats_;
  SetBook& sets_;
  KeyIndex& keys_;
  TaskStates& states_;
  Debouncer& debouncer_;
  Revoker& revoker_;
  QueueBook& queue_book_;
  IdJudge ids_;
  GroupRoom group_room_;
  EnqueueView enqueue_;
  std::string key_;
  std::string value_;
  std::string row_bytes_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_ENQUEUER_H_
