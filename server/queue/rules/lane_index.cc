#include "server/queue/rules/lane_index.h"

#include <algorithm>

namespace fila::queue {
namespace {

// Beyond these, all is forgotten.
constexpr size_t kIndexedQueuesMax = 20'000;
constexpr size_t kLaneNamesBytesMax = size_t{4} << 20;
constexpr size_t kLaneNameOverheadBytes = 80;

}  // namespace

uint32_t LaneIndex::Find(const LaneRow& lane) {
  LaneNameKey(lane.lanes, lane.priority, lane.group, &key_);
  const auto known = numbers_.find(key_);
  if (known != numbers_.end()) return known->second;
  const uint32_t number = ledger_->uncounted().Get(key_, &value_) ? RowReader(value_).BigEndian32() : 0;
  Remember(number);
  return number;
}

void LaneIndex::Add(const LaneRow& lane, uint32_t number) {
  value_.clear();
  RowWriter(&value_).BigEndian32(number);
  ledger_->Put(LaneNameKey(lane.lanes, lane.priority, lane.group, &key_), value_);
  Remember(number);
  if (std::optional<Priorities>& priorities = Of(lane.lanes).priorities) priorities->set(lane.priority);
}

void LaneIndex::Remove(const LaneRow& lane) {
  ledger_->Delete(LaneNameKey(lane.lanes, lane.priority, lane.group, &key_));
  Remember(0);
}

void LaneIndex::Remember(uint32_t number) {
  if (numbers_bytes_ > kLaneNamesBytesMax) {
    numbers_.clear();
    numbers_bytes_ = 0;
  }
  if (numbers_.insert_or_assign(key_, number).second) numbers_bytes_ += key_.size() + kLaneNameOverheadBytes;
}

std::vector<uint32_t> LaneIndex::Siblings(const LaneRow& lane) {
  return FindAll(lane.lanes, PrioritiesOf(lane.lanes).reset(lane.priority), lane.group);
}

std::vector<uint32_t> LaneIndex::OfGroup(uint32_t lanes, std::string_view group) {
  return FindAll(lanes, PrioritiesOf(lanes), group);
}

std::vector<uint32_t> LaneIndex::FindAll(uint32_t lanes, Priorities priorities, std::string_view group) {
  std::vector<uint32_t> numbers;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    if (!priorities[priority]) continue;
    const uint32_t number = Find({.lanes = lanes, .priority = priority, .group = group});
    if (number != 0) numbers.push_back(number);
  }
  return numbers;
}

LaneIndex::Priorities LaneIndex::PrioritiesOf(uint32_t lanes) {
  OfQueue& queue = Of(lanes);
  if (queue.priorities.has_value()) return *queue.priorities;
  Priorities found;
  for (uint32_t priority = 0; priority <= kPriorityMax; ++priority) {
    LaneNameKey(lanes, priority, "", &key_);
    ledger_->uncounted().Scan(key_, LaneNameKey(lanes, priority + 1, "", &end_key_), [&](auto, auto) {
      found.set(priority);
      return false;
    });
  }
  queue.priorities = found;
  return found;
}

LaneIndex::OfQueue& LaneIndex::Of(uint32_t lanes) {
  if (queues_.size() > kIndexedQueuesMax) queues_.clear();
  return queues_[lanes];
}

void LaneIndex::AddTurn(const LaneRow& lane, Turn turn) {
  value_.clear();
  RowWriter(&value_).BigEndian32(turn.lane);
  ledger_->Put(TurnKey(lane.lanes, lane.priority, turn.turn, &key_), value_);
  uint64_t& first_turn = Of(lane.lanes).first_turn[lane.priority];
  first_turn = std::min(first_turn, turn.turn);
}

void LaneIndex::RemoveTurn(const LaneRow& lane, uint64_t turn) {
  ledger_->Delete(TurnKey(lane.lanes, lane.priority, turn, &key_));
}

std::vector<Turn> LaneIndex::Next(uint32_t lanes, uint32_t priority, uint64_t from, size_t turns_max) {
  uint64_t& first_turn = Of(lanes).first_turn[priority];
  if (first_turn == kParked) return {};
  TurnKey(lanes, priority, std::max(from, first_turn), &key_);
  TurnKey(lanes, priority, kParked, &end_key_);
  std::vector<Turn> turns = ReadTurns(turns_max);
  if (from <= first_turn) first_turn = turns.empty() ? kParked : turns.front().turn;
  return turns;
}

uint64_t LaneIndex::TurnAfterParking(const LaneRow& lane, uint64_t plain_turn) {
  const std::vector<Turn> first = Next(lane.lanes, lane.priority, 0, 1);
  const uint64_t front = first.empty() ? plain_turn : std::min(plain_turn, first.front().turn);
  if (front == kParked) return 0;
  const uint64_t turn = lane.turn - kParked;
  // Further ahead, it would make the next search pass all turns that were taken meanwhile.
  if (turn <= front) return front - 1;
  return ledger_->uncounted().Get(TurnKey(lane.lanes, lane.priority, turn, &key_), &value_) ? 0 : turn;
}

std::vector<Turn> LaneIndex::Parked(uint32_t lanes, uint32_t priority, uint64_t before, size_t turns_max) {
  TurnKey(lanes, priority, kParked, &key_);
  TurnKey(lanes, priority, kParked + before, &end_key_);
  return ReadTurns(turns_max);
}

std::vector<Turn> LaneIndex::ReadTurns(size_t turns_max) {
  std::vector<Turn> turns;
  ledger_->uncounted().Scan(key_, end_key_, [&](std::string_view key, std::string_view value) {
    turns.push_back({.turn = RowReader(key.substr(key.size() - sizeof(uint64_t))).BigEndian64(),
                     .lane = RowReader(value).BigEndian32()});
    return turns.size() < turns_max;
  });
  return turns;
}

}  // namespace fila::queue
