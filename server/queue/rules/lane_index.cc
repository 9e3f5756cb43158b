#include "server/queue/rules/lane_index.h"

#include <algorithm>

namespace fila::queue {
namespace {

// Beyond this, all is forgotten.
constexpr size_t kIndexedQueuesMax = 20'000;
// Beyond this, no further names are kept, so that the others still help. They are forgotten after so many were refused.
constexpr size_t kLaneNamesBytesMax = size_t{16} << 20;
constexpr uint64_t kRefusedNamesMax = 2'000'000;
constexpr size_t kLaneNameOverheadBytes = 80;
// A search passes the deleted rows between two turns. So a lane goes back no further than this ahead of the first.
constexpr uint64_t kTurnsPassedMax = 1000;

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
  if (numbers_.erase(key_) != 0) numbers_bytes_ -= key_.size() + kLaneNameOverheadBytes;
}

void LaneIndex::Remember(uint32_t number) {
  const size_t bytes = key_.size() + kLaneNameOverheadBytes;
  if (const auto known = numbers_.find(key_); known != numbers_.end()) {
    known->second = number;
  } else if (numbers_bytes_ < kLaneNamesBytesMax) {
    numbers_.emplace(key_, number);
    numbers_bytes_ += bytes;
  } else if (++refused_names_ == kRefusedNamesMax) {
    numbers_.clear();
    numbers_bytes_ = 0;
    refused_names_ = 0;
  }
}

std::vector<uint32_t> LaneIndex::Siblings(const LaneRow& lane) { return Siblings(lane, PrioritiesOf(lane.lanes)); }

std::vector<uint32_t> LaneIndex::Siblings(const LaneRow& lane, Priorities among) {
  return among.reset(lane.priority).none() ? std::vector<uint32_t>() : FindAll(lane.lanes, among, lane.group);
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

Priorities LaneIndex::PrioritiesOf(uint32_t lanes) {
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
  OfQueue& queue = Of(lane.lanes);
  if (turn.turn > queue.first_turn[lane.priority]) return;
  queue.first_turn[lane.priority] = turn.turn;
  queue.has_first.set(lane.priority);
}

void LaneIndex::RemoveTurn(const LaneRow& lane, uint64_t turn) {
  ledger_->Delete(TurnKey(lane.lanes, lane.priority, turn, &key_));
  OfQueue& queue = Of(lane.lanes);
  if (turn == queue.first_turn[lane.priority]) queue.has_first.reset(lane.priority);
}

std::vector<Turn> LaneIndex::Next(uint32_t lanes, uint32_t priority, uint64_t from, size_t turns_max) {
  OfQueue& queue = Of(lanes);
  uint64_t& first_turn = queue.first_turn[priority];
  if (first_turn == kParked) return {};
  TurnKey(lanes, priority, std::max(from, first_turn), &key_);
  TurnKey(lanes, priority, kParked, &end_key_);
  std::vector<Turn> turns = ReadTurns(turns_max);
  if (from > first_turn) return turns;
  first_turn = turns.empty() ? kParked : turns.front().turn;
  queue.has_first.set(priority, !turns.empty());
  return turns;
}

uint64_t LaneIndex::FirstTurn(uint32_t lanes, uint32_t priority) {
  if (const OfQueue& queue = Of(lanes); queue.has_first[priority]) return queue.first_turn[priority];
  const std::vector<Turn> first = Next(lanes, priority, 0, 1);
  return first.empty() ? kParked : first.front().turn;
}

uint64_t LaneIndex::TurnAfterParking(const LaneRow& lane, uint64_t plain_turn) {
  const uint64_t front = std::min(plain_turn, FirstTurn(lane.lanes, lane.priority));
  if (front == kParked) return 0;
  const uint64_t turn = lane.turn.number();
  // Further ahead, it would make the next search pass all turns that were taken meanwhile.
  return turn <= front ? TurnBefore(lane, front) : IfFree(lane, turn);
}

uint64_t LaneIndex::TurnAtRest(const LaneRow& lane, uint64_t next_turn) {
  if (uint64_t& shared_until = Of(lane.lanes).shared_until; shared_until == kParked) shared_until = next_turn;
  const uint64_t turn = lane.turn.number();
  const uint64_t front = next_turn - turn > kTurnsPassedMax ? FirstTurn(lane.lanes, lane.priority) : kParked;
  return front != kParked && turn + kTurnsPassedMax < front ? TurnBefore(lane, front) : IfFree(lane, turn);
}

uint64_t LaneIndex::TurnBefore(const LaneRow& lane, uint64_t front) {
  uint64_t& shared_until = Of(lane.lanes).shared_until;
  shared_until = std::max(shared_until, front - 1);
  return front - 1;
}

uint64_t LaneIndex::IfFree(const LaneRow& lane, uint64_t turn) {
  if (turn > Of(lane.lanes).shared_until) return turn;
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
