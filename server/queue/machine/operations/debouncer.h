// A task with a key replaces the one with that key that was never delivered (docs/internals/task-rules.md, Keys).
//
// It inherits the place and the enqueue time. So a busy key moves up in its queue like any task, and max_delay counts
// from the first task of the series.
//
// A task that was delivered stays until a newer one with its key is delivered too. Then it is outrun: it ends as
// replaced, also as a dead letter. In an ordered group, the newer one can't be delivered first, so there it is enough
// that it is ready. A task that was redriven from another queue takes no part in this.
//
// A producer that sends a series again can bring back an older task of it, which then replaces the newest. So that one
// is only displaced: it can come back too, when its turn comes.
//
// While a task is leased, the others with its key are held: they count as delayed, so they are in nobody's way. Before
// kApplyVersionOfHeldKeys, they could be leased too, and the older one was outrun when its lease ended.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_DEBOUNCER_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_DEBOUNCER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/key_index.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// Not thread-safe.
class Debouncer {
 public:
  Debouncer(const AppliedEntry& entry, DeliveryRules& rules, Lanes& lanes, KeyIndex& keys, TaskStates& states)
      : entry_(entry), rules_(rules), lanes_(lanes), keys_(keys), states_(states) {}

  // Whether the task replaces the one with its key, and can be replaced. A redriven one may have an older payload.
  bool Handles(const TaskToAddView& task) const;
  // Cancels the waiting task, if any, and lets `row` inherit from it. `write` must add the new task for that time.
  void Add(CachedQueue* queue, const TaskToAddView& task, TaskRow* row,
           const std::function<void(int64_t due_us)>& write);
  // Call this before a new call with its key redrives this dead letter. That makes it the newest task of the key.
  void MakeNewest(CachedQueue* queue, std::string_view task_id, const TaskRow& row);
  // Call this with the tasks of a dequeue before any is leased.
  void DropOutrun(CachedQueue* queue, std::vector<Candidate>* ready);
  // Lets tasks go on that waited for another one with their key. Only call this between commands, because those hold
  // rows of tasks.
  void FreeWaiting();

 private:
  void WakeHeld();
  // Ends the waiting tasks that keep a newer one with their key waiting in their ordered group.
  void FreeGroups();
  // Makes the task its key's newest delivery, in place of `older`. Returns the id of that one, if it had not ended.
  std::string TakeOver(CachedQueue* queue, std::string_view task_id, const TaskRow& row,
                       std::optional<KeyIndex::Delivered> older);
  // Returns the id of the task that this one outruns, if any.
  std::string Outrun(CachedQueue* queue, std::string_view task_id, const TaskRow& row);

  const AppliedEntry& entry_;
  DeliveryRules& rules_;
  Lanes& lanes_;
  KeyIndex& keys_;
  TaskStates& states_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_DEBOUNCER_H_
