// How many tasks of a group can be leased at a time: one if groups are ordered, or max_leased_per_group.
//
// A lane keeps its turn when its group reaches the limit. The first dequeue that meets it parks it, and the end of any
// lease of the group brings it back. So lowering the limit needs no work, and raising it only concerns parked lanes.
// The same goes for the lanes that are busy when their queue becomes ordered. A lane that becomes busy while it is
// ordered has no turn at all, so switching the order off must look at every lane.
#include <algorithm>
#include <utility>

#include "server/queue/machine/task_machine.h"

namespace fila::queue {
namespace {

// With this many turns, a hint just says that all ready tasks may be deliverable.
constexpr size_t kTurnsCountedMax = 16;
// For one step of FreeLanes.
constexpr size_t kFreedLanesMax = 500;

}  // namespace

void TaskMachine::ConfigureGroup(const storage::v1::ConfigureGroupCommand& command, CommandResult* result) {
  if (apply_version_ < kApplyVersionOfGroupGates) return;
  if (FindOutcome(kNoQueue, command.request_id(), CommandResult::kQueue, result)) return;
  result->mutable_queue()->set_index(index_);
  gates_.Configure(command, result->mutable_queue());
  KeepOutcome(kNoQueue, command.request_id(), *result, &outcomes_);
}

void TaskMachine::ParkLane(CachedQueue* queue, uint32_t number) {
  queues_.Touch(queue);
  ChangeLane(queue, number, [](LaneRow* lane) { lane->turn = kParked; });
}

void TaskMachine::NoteGroupLimit(CachedQueue* queue, uint32_t before) {
  const uint32_t limit = rules_.GroupLimit(*queue);
  const bool raised = before != 0 && (limit == 0 || limit > before);
  if (raised) PlanWaking(queue);
}

void TaskMachine::PlanWaking(CachedQueue* queue) {
  if (queue->row.laned > 0) queue->row.wake_before = queue->row.next_turn;
}

bool TaskMachine::WakeLanes(CachedQueue* queue) {
  QueueRow& row = queue->row;
  if (row.wake_before == 0) return true;
  queues_.Touch(queue);
  size_t left = kParkingsMax;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    for (const Turn& parked : lane_index_.Parked(row.lanes, priority, row.wake_before, left)) {
      ChangeLane(queue, parked.lane, [](LaneRow* lane) { lane->turn = 0; });
      --left;
    }
    if (left == 0) return false;
  }
  row.wake_before = 0;
  return true;
}

bool TaskMachine::FreeLanes(CachedQueue* queue) {
  const std::optional<std::string> from = std::exchange(queue->row.free_from, std::nullopt);
  if (!from.has_value()) return true;
  queues_.Touch(queue);
  std::vector<uint32_t> lanes;
  ledger_.Scan(*from, LaneNameKey(queue->row.lanes, kPriorityMax + 1, "", &end_key_), [&](auto key, auto value) {
    if (lanes.size() == kFreedLanesMax) {
      queue->row.free_from = std::string(key);
      return false;
    }
    lanes.push_back(RowReader(value).BigEndian32());
    return true;
  });
  std::string bytes;
  for (const uint32_t number : lanes) {
    const LaneRow lane = ReadLane(number, &bytes);
    if (lane.turn == 0 && lane.ready > 0) ChangeLane(queue, number, [](LaneRow*) {});  // gives it a turn
  }
  return !queue->row.free_from.has_value();
}

// If the leader took all ready tasks for deliverable, it would propose every waiting dequeue after each ack.
uint64_t TaskMachine::OthersDeliverable(const CachedQueue& queue) {
  const QueueRow& row = queue.row;
  const uint64_t all = row.ready - row.suspects;
  const bool limited = queue.settings.ordered_groups() || rules_.GroupLimit(queue) != 0 || rules_.HasGates(queue);
  if (!limited || row.laned == 0 || row.wake_before != 0) return all;
  std::vector<Turn> turns;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    for (const Turn& turn : lane_index_.Next(row.lanes, priority, 0, kTurnsCountedMax)) turns.push_back(turn);
    if (turns.size() >= kTurnsCountedMax) return all;
  }
  uint64_t tasks = row.plain_ready();
  std::string bytes;
  for (const Turn& turn : turns) {
    const LaneRow lane = ReadLane(turn.lane, &bytes);
    tasks += std::min(lane.ready, rules_.RoomInGroup(queue, turn.lane, lane).value_or(lane.ready));
  }
  return tasks;
}

}  // namespace fila::queue
