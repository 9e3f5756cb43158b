// Lanes, which hold the tasks with a priority or group.
#include <algorithm>

#include "server/queue/machine/task_machine.h"

namespace fila::queue {

uint32_t TaskMachine::LaneFor(CachedQueue* queue, uint32_t priority, std::string_view group) {
  if (priority == 0 && group.empty()) return 0;
  if (queue->row.lanes == 0) {
    queue->row.lanes = apply_version_ >= kApplyVersionOfReusedLanes ? meta_.next_queue++ : NewLaneNumber();
  }
  const LaneRow lane{.lanes = queue->row.lanes, .priority = std::min(priority, kPriorityMax), .group = group};
  if (const uint32_t known = lane_index_.Find(lane); known != 0) return known;
  const uint32_t number = NewLaneNumber();
  lane_index_.Add(lane, number);
  PutLane(number, lane);
  return number;
}

uint32_t TaskMachine::NewLaneNumber() {
  std::string key;
  std::string bytes;
  while (true) {
    const uint64_t made = meta_.lanes_made++;
    const uint32_t number = kLanesFrom + static_cast<uint32_t>(made % kLanesFrom);
    const bool used_before = made >= kLanesFrom;
    if (!used_before || !ledger_.Get(NumberKey(RowKind::kLane, number, &key), &bytes)) return number;
  }
}

void TaskMachine::WriteLane(CachedQueue* queue, uint32_t number, const LaneRow& before, LaneRow* lane) {
  const bool ordered = rules_.IsOrdered(*queue, *lane);
  const bool blocked = ordered && rules_.IsGroupBusy(*lane);
  const bool less_busy = lane->busy < before.busy && !lane->group.empty();
  const bool unparks = less_busy && (rules_.GroupLimit(*queue, lane->group) != 0 ||
                                     (ordered && apply_version_ >= kApplyVersionOfParkedOrder));
  if (unparks && lane->turn > kParked) lane->turn = 0;
  GiveTurn(queue, number, before.turn, blocked, lane);
  if (lane->tasks > 0) {
    PutLane(number, *lane);
  } else {
    lane_index_.Remove(*lane);
    ledger_.Delete(NumberKey(RowKind::kLane, number, &key_));
  }
  const bool waited_for = ordered || (queue->settings.groups_were_ordered() && !lane->group.empty());
  // Lanes that were stopped while the queue was ordered get their turn when any task of the group ends.
  const bool freed = !ordered && apply_version_ >= kApplyVersionOfFreedGroups && less_busy;
  const bool order_changed = waited_for && (freed || (before.busy == 0) != (lane->busy == 0));
  if (!order_changed && !unparks) return;
  // The group's other lanes may deliver again, or no longer.
  std::string bytes;
  for (const uint32_t other : lane_index_.Siblings(*lane)) {
    LaneRow sibling = ReadLane(other, &bytes);
    const uint64_t turn_before = sibling.turn;
    if (unparks && sibling.turn > kParked) sibling.turn = 0;
    GiveTurn(queue, other, turn_before, blocked, &sibling);
    PutLane(other, sibling);
  }
}

// A lane that can deliver a task has a turn. It gets the last one if its `turn` is 0, and a parked one if that is
// kParked or its group is closed. Any other must be free.
void TaskMachine::GiveTurn(CachedQueue* queue, uint32_t number, uint64_t turn_before, bool blocked, LaneRow* lane) {
  const bool removed = lane->lanes != queue->row.lanes;
  const bool can_deliver = lane->ready > 0 && (!blocked || lane->turn == kParked) && !removed;
  const bool needs_number = lane->turn == 0 || lane->turn == kParked;
  if (can_deliver && !needs_number && lane->turn == turn_before) return;
  if (turn_before != 0) lane_index_.RemoveTurn(*lane, turn_before);
  if (can_deliver && lane->turn == 0 && rules_.IsClosed(*queue, lane->group)) lane->turn = kParked;
  lane->turn = can_deliver ? lane->turn + (needs_number ? queue->row.next_turn++ : 0) : 0;
  if (can_deliver) lane_index_.AddTurn(*lane, {.turn = lane->turn, .lane = number});
}

void TaskMachine::PutLane(uint32_t number, const LaneRow& lane) {
  value_.clear();
  Encode(lane, &value_);
  ledger_.Put(NumberKey(RowKind::kLane, number, &key_), value_);
}

// A task's row is found by its id, anywhere on the disk. The copy saves that read at its first lease.
void TaskMachine::EnterLane(CachedQueue* queue, std::string_view task_id, const TaskRow& row) {
  task_value_.clear();
  if (row.token == 0 && apply_version_ >= kApplyVersionOfCopiedStates) Encode(row, &task_value_);
  ++queue->row.laned;
  ChangeLane(queue, row.lane, [&](LaneRow* lane) {
    const uint64_t others = lane->in_order();
    ++lane->ready;
    if (row.position != 0) return JoinRotation(row.lane, task_id, row, &lane->rotation, &ledger_);
    value_.clear();
    Encode(ReadyRow{.task_id = task_id, .task_row = task_value_}, &value_);
    lane_heads_.Add(row.lane, {.sequence = row.sequence, .value = value_}, others);
    lane->ready_from = std::min(lane->ready_from, row.sequence);
  });
}

// Whatever stands in the line after its head is ready. So a task that dies there, or is leased out of turn, must go.
void TaskMachine::LeaveLine(const CachedQueue& queue, std::string_view task_id, TaskRow* row) {
  std::string bytes;
  ledger_.Get(SequenceKey(RowKind::kLine, queue.row.number, row->sequence, &key_), &bytes);
  ledger_.Delete(key_);
  value_.clear();
  EncodeFirstRow(task_id, {}, &value_);
  value_ += ContentIn(bytes);
  ledger_.Put(SequenceKey(RowKind::kLater, queue.row.number, row->sequence, &key_), value_);
  row->in_line = false;
}

}  // namespace fila::queue
