#include "server/queue/machine/state/lanes.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace fila::queue {
namespace {

// For one step of Free.
constexpr size_t kFreedLanesMax = 500;

}  // namespace

uint32_t Lanes::For(CachedQueue* queue, uint32_t priority, std::string_view group) {
  if (priority == 0 && group.empty()) return 0;
  if (queue->row.lanes == 0) {
    queue->row.lanes = entry_.version >= kApplyVersionOfReusedLanes ? meta_.next_queue++ : NewNumber();
  }
  const LaneRow lane{.lanes = queue->row.lanes, .priority = std::min(priority, kPriorityMax), .group = group};
  if (const uint32_t known = lane_index_.Find(lane); known != 0) return known;
  const uint32_t number = NewNumber();
  lane_index_.Add(lane, number);
  Put(number, lane);
  return number;
}

uint32_t Lanes::NewNumber() {
  std::string key;
  std::string bytes;
  while (true) {
    const uint64_t made = meta_.lanes_made++;
    const uint32_t number = kLanesFrom + static_cast<uint32_t>(made % kLanesFrom);
    const bool used_before = made >= kLanesFrom;
    if (!used_before || !ledger_.Get(NumberKey(RowKind::kLane, number, &key), &bytes)) return number;
  }
}

void Lanes::Write(CachedQueue* queue, uint32_t number, const LaneRow& before, Shares shares, LaneRow* lane) {
  const bool ordered = rules_.IsOrdered(*queue, *lane);
  const bool blocked = ordered && rules_.IsGroupBusy(*lane);
  const bool less_busy = lane->busy < before.busy && !lane->group.empty();
  const bool unparks = less_busy && (rules_.GroupLimit(*queue, lane->group) != 0 ||
                                     (ordered && entry_.version >= kApplyVersionOfParkedOrder));
  if (unparks && lane->turn.is_parked()) lane->turn = LaneTurn::Last();
  GiveTurn(queue, number, before.turn, blocked, lane);
  if (shares == Shares::kChanged && SharesWorkers(*lane)) {
    if (lane->turn == before.turn && lane->turn.is_waiting()) {
      RemoveTurn(number, *lane, lane->turn);
      FileTurn(queue, number, lane);
    }
    ReshareSiblings(queue, *lane);
  }
  if (lane->tasks > 0) {
    Put(number, *lane);
  } else {
    lane_index_.Remove(*lane);
    ledger_.Delete(NumberKey(RowKind::kLane, number, &key_));
  }
  const bool waited_for = ordered || (queue->settings.groups_were_ordered() && !lane->group.empty());
  // Lanes that were stopped while the queue was ordered get their turn when any task of the group ends.
  const bool freed = !ordered && entry_.version >= kApplyVersionOfFreedGroups && less_busy;
  const bool order_changed = waited_for && (freed || (before.busy == 0) != (lane->busy == 0));
  if (!order_changed && !unparks) return;
  // The group's other lanes may deliver again, or no longer.
  std::string bytes;
  for (const uint32_t other : lane_index_.Siblings(*lane)) {
    LaneRow sibling = rules_.ReadLane(other, &bytes);
    const LaneTurn turn_before = sibling.turn;
    if (unparks && sibling.turn.is_parked()) sibling.turn = LaneTurn::Last();
    GiveTurn(queue, other, turn_before, blocked, &sibling);
    Put(other, sibling);
  }
}

// A lane that can deliver a task has a turn, which is parked if its group is closed. A number that the caller has
// chosen must be free.
void Lanes::GiveTurn(CachedQueue* queue, uint32_t number, LaneTurn before, bool blocked, LaneRow* lane) {
  LaneTurn& turn = lane->turn;
  const bool removed = lane->lanes != queue->row.lanes;
  const bool can_deliver = lane->ready > 0 && (!blocked || turn == LaneTurn::Parked()) && !removed;
  if (can_deliver && !turn.needs_number() && turn == before) return;
  RemoveTurn(number, *lane, before);
  if (!can_deliver) {
    turn = LaneTurn();
    lane->streak = 0;
    return;
  }
  if (turn.is_none() && rules_.IsClosed(*queue, lane->group)) turn = LaneTurn::Parked();
  if (turn.needs_number()) turn = turn.Numbered(queue->row.next_turn++);
  FileTurn(queue, number, lane);
}

void Lanes::FileTurn(CachedQueue* queue, uint32_t number, LaneRow* lane) {
  LaneTurn& turn = lane->turn;
  const Share share = turn.is_waiting() && SharesWorkers(*lane) ? rules_.ShareOf(*queue, number, *lane) : Share();
  if (share.held > 0) {
    turn = turn.Active();
    return lease_index_.active().Add(lane->lanes, lane->priority,
                                     {.share = share, .turn = turn.number(), .lane = number});
  }
  if (turn.is_active()) turn = LaneTurn(lane_index_.TurnAtRest(*lane, queue->row.next_turn));
  if (turn.needs_number()) turn = turn.Numbered(queue->row.next_turn++);
  lane_index_.AddTurn(*lane, {.turn = turn.stored(), .lane = number});
}

void Lanes::RemoveTurn(uint32_t number, const LaneRow& lane, LaneTurn turn) {
  if (turn.is_active()) return lease_index_.active().Remove(number);
  if (!turn.is_none()) lane_index_.RemoveTurn(lane, turn.stored());
}

void Lanes::ReshareSiblings(CachedQueue* queue, const LaneRow& lane) {
  std::string bytes;
  for (const uint32_t other : lane_index_.Siblings(lane, lease_index_.active().BusyIn(lane.lanes).active)) {
    if (!lease_index_.active().Has(other)) continue;
    LaneRow sibling = rules_.ReadLane(other, &bytes);
    RemoveTurn(other, sibling, sibling.turn);
    if (sibling.lanes == queue->row.lanes) {
      FileTurn(queue, other, &sibling);
    } else {
      sibling.turn = LaneTurn();  // it was purged
    }
    if (!sibling.turn.is_active()) Put(other, sibling);
  }
}

void Lanes::Load(uint32_t queue, uint32_t number) {
  if (meta_.kept_version < kApplyVersionOfShares) return;
  std::string leased_bytes;
  std::string bytes;
  const LaneRow leased = rules_.ReadLane(number, &leased_bytes);
  for (const uint32_t other : lane_index_.OfGroup(leased.lanes, leased.group)) {
    const LaneRow lane = rules_.ReadLane(other, &bytes);
    if (!lane.turn.is_active() || lease_index_.active().Has(other)) continue;
    const Share share = rules_.ShareOf(*queues_.Find(queue), other, lane);
    lease_index_.active().Add(lane.lanes, lane.priority, {.share = share, .turn = lane.turn.number(), .lane = other});
  }
}

void Lanes::Put(uint32_t number, const LaneRow& lane) {
  ledger_.Put(NumberKey(RowKind::kLane, number, &key_), Encoded(lane, &value_));
}

void Lanes::Park(CachedQueue* queue, uint32_t number) {
  queues_.Touch(queue);
  Change(queue, number, [](LaneRow* lane) { lane->turn = LaneTurn::Parked(); });
}

void Lanes::NoteGroupLimit(CachedQueue* queue, uint32_t before) {
  const uint32_t limit = rules_.GroupLimit(*queue);
  const bool raised = before != 0 && (limit == 0 || limit > before);
  if (raised) PlanWaking(queue);
}

void Lanes::PlanWaking(CachedQueue* queue) {
  if (queue->row.laned > 0) queue->row.wake_before = queue->row.next_turn;
}

bool Lanes::Wake(CachedQueue* queue) {
  QueueRow& row = queue->row;
  if (row.wake_before == 0) return true;
  queues_.Touch(queue);
  size_t left = kParkingsMax;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    for (const Turn& parked : lane_index_.Parked(row.lanes, priority, row.wake_before, left)) {
      Change(queue, parked.lane, [](LaneRow* lane) { lane->turn = LaneTurn::Last(); });
      --left;
    }
    if (left == 0) return false;
  }
  row.wake_before = 0;
  return true;
}

bool Lanes::Free(CachedQueue* queue) {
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
    const LaneRow lane = rules_.ReadLane(number, &bytes);
    if (lane.turn.is_none() && lane.ready > 0) Change(queue, number, [](LaneRow*) {});  // gives it a turn
  }
  return !queue->row.free_from.has_value();
}

bool Lanes::BeginFreeing(CachedQueue* queue) {
  queue->row.free_from = std::string(LaneNameKey(queue->row.lanes, 0, "", &key_));
  return Free(queue);
}

}  // namespace fila::queue
