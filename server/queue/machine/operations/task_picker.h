// Answers "which tasks are next?" (docs/internals/task-rules.md, Order).
//
//                turn  who                  in order, by place   its rotation
//   priority 9     12  lane (9, no group)   [41] [57]
//   priority 0      7  lane (0, "acme")     [3] [8] [60]         [5] [2]
//                   9  the line             [10] [11] [14]       [1]
//                  15  lane (0, "bolt")     [20]
//              parked  lane (0, "cargo")    [4] [6]
//
// [n] is a task with its place, which counts tasks as they are added. Unless a rotation has just delivered, this queue
// delivers 41, 57, then 5, 1, 20, then 3, 10, then 2, 11, and so on.
//
// - The line has the tasks without priority and group. All others are in the lane of their priority and group.
// - The highest priority comes first, and within it the group that holds the fewest tasks (active_lanes.h). Above, each
//   task ends before the next dequeue, so the lowest turn decides. After a delivery, that lane or the line gets a new
//   turn, behind all others. A group with weight 3 has three deliveries in a turn.
// - A task that was interrupted after a new checkpoint comes first among equals, whatever the rates are (resuming.h).
// - A lane is parked while its group is paused, snoozed, or at its rate or limit. No dequeue reads past it.
// - Tasks that keep coming back wait in a rotation, first in, first out. It alternates with the other tasks of its
//   lane (rotation.h).
// - Suspects may have killed their worker. They wait apart, and a dequeue gets one at most (task_picker_suspects.cc).
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_TASK_PICKER_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_TASK_PICKER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/operations/lane_in_turn.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/machine/state/ready_hints.h"
#include "server/queue/machine/state/task_states.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"
#include "server/queue/rules/lane_heads.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// Keys and task ids.
using Suspects = std::vector<std::pair<std::string, std::string>>;

// It changes no task. It parks and wakes lanes, and notes in the queue how far it got with suspects. Not thread-safe.
class TaskPicker {
 public:
  TaskPicker(const AppliedEntry& entry, const Ledger& ledger, QueueCache& queues, const LeaseIndex& lease_index,
             LaneIndex& lane_index, LaneHeads& lane_heads, DeliveryRules& rules, Lanes& lanes, ReadyHints& ready_hints,
             const TaskStates& states)
      : entry_(entry),
        ledger_(ledger),
        queues_(queues),
        lease_index_(lease_index),
        lane_index_(lane_index),
        lane_heads_(lane_heads),
        rules_(rules),
        lanes_(lanes),
        ready_hints_(ready_hints),
        states_(states) {}

  // Up to `tasks_max` tasks for this dequeue, in order. That is at least 1, and within the queue's limits, but its
  // rate may allow only tasks that resume.
  // `outcome` learns if the dequeue has passed over tasks, or must be tried again.
  std::vector<Candidate> Pick(CachedQueue* queue, const storage::v1::LeaseCommand& command, size_t tasks_max,
                              storage::v1::LeaseOutcome* outcome);

 private:
  class Contest;
  class Rounds;

  std::vector<Candidate> FindReady(CachedQueue* queue, size_t tasks_max);
  // Leaves out the places in `resumed`, which are sorted: the dequeue has chosen them already.
  std::vector<Candidate> FindPlain(const CachedQueue& queue, size_t tasks_max, std::span<const uint64_t> resumed = {});
  // As FindPlain, without the rotation.
  std::vector<Candidate> FindInOrder(const CachedQueue& queue, size_t tasks_max, std::span<const uint64_t> resumed);
  void FindReturned(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found);
  void FindInLine(const CachedQueue& queue, size_t tasks_max, std::vector<Candidate>* found);
  // A legacy worker can only take text, so it passes over other tasks (server/frontend/legacy_json/text_dequeue.h).
  std::vector<Candidate> FindText(CachedQueue* queue, const storage::v1::LeaseCommand& command,
                                  storage::v1::LeaseOutcome* outcome);
  std::vector<Candidate> FindNamed(const CachedQueue& queue, const storage::v1::LeaseCommand& command);
  bool WaitsAsSuspect(const CachedQueue& queue, const TaskRow& row, std::string_view worker_id);
  bool WaitsForItsGroup(const CachedQueue& queue, const TaskRow& row);

  // Whether the queue's rate allows a delivery.
  bool AllowsStart(const CachedQueue& queue) const;
  LaneInTurn TasksOf(const CachedQueue& queue, uint32_t number, const LaneRow& lane) const;
  LaneInTurn PlainTasks(const CachedQueue& queue, uint64_t tasks_max, std::span<const uint64_t> resumed = {});
  // The lane's next task, if it has one. `expected`: how many it is likely to deliver.
  std::optional<Candidate> TakeOne(LaneInTurn* lane, size_t expected);

  // task_picker_shares.cc

  // Finds ready tasks if the queue has lanes, or tasks that resume.
  std::vector<Candidate> FindByShare(CachedQueue* queue, size_t tasks_max);

  // task_picker_turns.cc

  // The same before kApplyVersionOfShares.
  std::vector<Candidate> FindByTurn(CachedQueue* queue, size_t tasks_max);

  // task_picker_suspects.cc

  // Whether the suspects of this lane must leave its next delivery to another task.
  bool AreOthersNext(const CachedQueue& queue, uint32_t number);
  std::optional<Candidate> FindSuspect(CachedQueue* queue);
  std::optional<Candidate> SearchSuspect(CachedQueue* queue);
  // The first of these suspects whose group has room.
  std::optional<Candidate> FirstWithRoom(const CachedQueue& queue, const Suspects& suspects);
  // The next tasks for this worker: those of FindReady, and one suspect at most.
  std::vector<Candidate> FindForWorker(CachedQueue* queue, const std::string& worker_id, size_t tasks_max);
  // Adds the suspect to the other tasks, replaces them with it, or leaves it for later.
  void OfferSuspect(CachedQueue* queue, const std::string& worker_id, Candidate suspect, std::vector<Candidate>* found);

  const AppliedEntry& entry_;
  const Ledger& ledger_;
  QueueCache& queues_;
  const LeaseIndex& lease_index_;
  LaneIndex& lane_index_;
  LaneHeads& lane_heads_;
  DeliveryRules& rules_;
  Lanes& lanes_;
  ReadyHints& ready_hints_;
  const TaskStates& states_;
  std::string key_;
  std::string end_key_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_TASK_PICKER_H_
