#include "server/queue/rules/delivery_rules.h"

#include <algorithm>

#include "common/base/invariant.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rules/rotation.h"

namespace fila::queue {

bool DeliveryRules::IsPaused(const CachedQueue& queue) const {
  return queue.settings.deliveries_paused() && !Planted(PlantedBug::kPauseIgnored);
}

std::optional<uint64_t> DeliveryRules::RoomInQueue(const CachedQueue& queue) const {
  const uint64_t limit = queue.settings.max_leased();
  if (limit == 0 || Planted(PlantedBug::kTooManyLeased)) return std::nullopt;
  return limit - std::min(limit, queue.row.leased);
}

uint64_t DeliveryRules::Leasable(const CachedQueue& queue) const {
  return IsPaused(queue) ? 0 : std::min(queue.row.ready, RoomInQueue(queue).value_or(queue.row.ready));
}

uint64_t DeliveryRules::Deliverable(const CachedQueue& queue, int64_t now_us) const {
  return std::min(Leasable(queue), TokenBucket(queue).Allows(now_us));
}

LaneRow DeliveryRules::ReadLane(uint32_t number, std::string* bytes) {
  const bool known = ledger_->Get(NumberKey(RowKind::kLane, number, &key_), bytes);
  FILA_INVARIANT(known, "a task is in a lane that does not exist");
  return DecodeLane(*bytes);
}

bool DeliveryRules::IsOrdered(const CachedQueue& queue, const LaneRow& lane) const {
  return queue.settings.ordered_groups() && !lane.group.empty() && !Planted(PlantedBug::kGroupOverlaps);
}

uint32_t DeliveryRules::GroupLimit(const CachedQueue& queue) const {
  if (*apply_version_ < kApplyVersionOfGroupLimits || Planted(PlantedBug::kGroupLimitIgnored)) return 0;
  return queue.settings.max_leased_per_group();
}

uint32_t DeliveryRules::GroupLimit(const CachedQueue& queue, std::string_view group) {
  if (queue.row.groups == 0) return GroupLimit(queue);
  const GroupRow row = ReadGroup(queue, group);
  return row.settings.has_max_leased() ? row.settings.max_leased() : GroupLimit(queue);
}

DeliveryRate DeliveryRules::GroupRate(const CachedQueue& queue) const {
  if (*apply_version_ < kApplyVersionOfGroupGates) return {};
  return RatePerGroupOf(queue.settings);
}

DeliveryRate DeliveryRules::GroupRate(const CachedQueue& queue, const GroupRow& group) const {
  if (!group.settings.has_deliveries_per_1000s()) return GroupRate(queue);
  return RateOf(group.settings);
}

GroupRow DeliveryRules::ReadGroup(const CachedQueue& queue, std::string_view group) {
  if (queue.row.groups == 0 || group.empty()) return {};
  return ledger_->Get(NameKey(RowKind::kGroup, queue.row.number, group, &key_), &value_) ? DecodeGroup(value_)
                                                                                         : GroupRow();
}

bool DeliveryRules::IsGroupBusy(const LaneRow& lane) {
  if (lane.busy > 0) return true;
  std::string bytes;
  return std::ranges::any_of(lanes_->Siblings(lane), [&](uint32_t other) { return ReadLane(other, &bytes).busy > 0; });
}

std::optional<uint64_t> DeliveryRules::RoomInGroup(const CachedQueue& queue, uint32_t number, const LaneRow& lane) {
  const std::optional<uint64_t> starts = StartsInGroup(queue, lane.group);
  if (starts == uint64_t{0}) return 0;
  const std::optional<uint64_t> places = PlacesInGroup(queue, number, lane);
  return starts.has_value() ? std::min(*starts, places.value_or(*starts)) : places;
}

std::optional<uint64_t> DeliveryRules::StartsInGroup(const CachedQueue& queue, std::string_view name) {
  if (!HasGates(queue) || name.empty()) return std::nullopt;
  const GroupRow group = ReadGroup(queue, name);
  if (group.closed()) return 0;
  // An open group has room even if a lower burst has yet to close it, or nothing would wake its parked lanes.
  return std::max<uint64_t>(1, group.bucket.At(*now_us_, GroupRate(queue, group)).Allows(*now_us_));
}

bool DeliveryRules::StopsResuming(const CachedQueue& queue, std::string_view group) {
  return ReadGroup(queue, group).stopped() && !Planted(PlantedBug::kResumingIgnoresPause);
}

Share DeliveryRules::ShareOf(const CachedQueue& queue, uint32_t number, const LaneRow& lane) {
  if (Planted(PlantedBug::kSharesIgnored)) return {};
  uint64_t held = lease_index_->LeasedIn(number);
  if (lane.group.empty()) held += lease_index_->LeasedInLine(queue.row.number);
  const Priorities leased = lease_index_->active().BusyIn(lane.lanes).leased;
  for (const uint32_t other : lanes_->Siblings(lane, leased)) held += lease_index_->LeasedIn(other);
  return {.held = held, .weight = WeightOf(queue, lane.group)};
}

// A ready suspect keeps its slot. Otherwise the other tasks of its group, which pass it, would leave it none.
std::optional<uint64_t> DeliveryRules::PlacesInGroup(const CachedQueue& queue, uint32_t number, const LaneRow& lane) {
  if (IsOrdered(queue, lane)) return IsGroupBusy(lane) ? 0 : 1;
  const uint64_t limit = GroupLimit(queue, lane.group);
  if (limit == 0 || lane.group.empty()) return std::nullopt;
  uint64_t used = lease_index_->LeasedIn(number) + lane.suspects;
  std::string bytes;
  for (const uint32_t other : lanes_->Siblings(lane)) {
    used += lease_index_->LeasedIn(other) + ReadLane(other, &bytes).suspects;
  }
  return limit - std::min(limit, used);
}

bool DeliveryRules::HasRoomForSuspect(const CachedQueue& queue, uint32_t number) {
  if (number == 0) return true;
  std::string bytes;
  const LaneRow lane = ReadLane(number, &bytes);
  return !IsClosed(queue, lane.group) && HasPlaceForSuspect(queue, number, lane);
}

// Two tasks of an ordered group can be suspects, or one of them leased, if it was not ordered when they were leased.
bool DeliveryRules::HasPlaceForSuspect(const CachedQueue& queue, uint32_t number, const LaneRow& lane) {
  const uint64_t limit = IsOrdered(queue, lane) ? 1 : GroupLimit(queue, lane.group);
  if (limit == 0 || lane.group.empty()) return true;
  uint64_t leased = lease_index_->LeasedIn(number);
  for (const uint32_t other : lanes_->Siblings(lane)) leased += lease_index_->LeasedIn(other);
  return leased < limit;
}

bool DeliveryRules::IsRotationNext(const CachedQueue& queue, const LaneRow& lane) const {
  return IsTurnOf(lane.rotation, IsOrdered(queue, lane) ? lane.rotation.tasks : lane.ready);
}

uint32_t DeliveryRules::LaneAhead(const LaneRow& lane) {
  std::string bytes;
  for (const uint32_t number : lanes_->Siblings(lane)) {
    const LaneRow other = ReadLane(number, &bytes);
    if (other.priority > lane.priority && other.ready > 0) return number;
  }
  return 0;
}

bool DeliveryRules::HasRoomForTrial(const CachedQueue& queue) const {
  return lease_index_->TrialsOf(queue.row.number).size() < kTrialsMax;
}

bool DeliveryRules::IsFreeingWorker(const CachedQueue& queue) const {
  return queue.row.freed_worker.has_value() && lease_index_->HoldsAny(queue.row.number, *queue.row.freed_worker);
}

Allowed DeliveryRules::AllowedFor(const CachedQueue& queue, std::string_view worker_id) const {
  if (Planted(PlantedBug::kSuspectsTogether)) return Allowed::kAll;
  if (queue.row.freed_worker == worker_id && IsFreeingWorker(queue)) return Allowed::kNothing;
  const LeaseIndex::Trials& trials = lease_index_->TrialsOf(queue.row.number);
  const auto trial = trials.find(worker_id);
  if (trial == trials.end()) return HasRoomForTrial(queue) ? Allowed::kAll : Allowed::kOthers;
  return trial->second.alone ? Allowed::kNothing : Allowed::kOthers;
}

bool DeliveryRules::HasRate(const CachedQueue& queue, std::string_view group) {
  if (group.empty()) return false;
  const bool has_row = queue.row.groups != 0 &&
                       ledger_->uncounted().Get(NameKey(RowKind::kGroup, queue.row.number, group, &key_), &value_);
  return (has_row ? GroupRate(queue, DecodeGroup(value_)) : GroupRate(queue)).deliveries != 0;
}

uint32_t DeliveryRules::PriorityOf(const TaskRow& row) {
  std::string bytes;
  return row.lane == 0 ? 0 : ReadLane(row.lane, &bytes).priority;
}

bool DeliveryRules::TakesTurns(const TaskRow& row) const {
  return *apply_version_ >= kApplyVersionOfRotations && KeepsComingBack(row);
}

}  // namespace fila::queue
