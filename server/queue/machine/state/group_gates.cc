#include "server/queue/machine/state/group_gates.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/invariant.h"

namespace fila::queue {
namespace {

// One step of HandleDue or Review takes this many groups at most, and begins none after this much work.
constexpr size_t kGroupsPerStepMax = 1000;
constexpr Work kGroupStepBudget = {.rows = 4000, .bytes = uint64_t{1} << 20};
// Full buckets are forgotten together at the end of such a period, so that each does not need a log entry of its own.
constexpr int64_t kForgetGroupsEveryUs = 100'000;

// When something changes for the group; 0: never.
int64_t NextWakeUpUs(const GroupRow& row) {
  if (row.snoozed_until_us != 0) return row.snoozed_until_us;
  if (row.next_us() != 0) return row.next_us();
  if (row.has_settings() || row.bucket.FullUs() == 0) return 0;
  return (row.bucket.FullUs() / kForgetGroupsEveryUs + 1) * kForgetGroupsEveryUs;
}

}  // namespace

bool GroupGates::Pass(CachedQueue* queue, uint32_t lane) {
  if (lane == 0 || !rules_.HasGates(*queue)) return true;
  std::string bytes;
  const std::string_view group = rules_.ReadLane(lane, &bytes).group;
  if (group.empty()) return true;
  GroupRow row = rules_.ReadGroup(*queue, group);
  if (row.closed()) return false;
  if (rules_.GroupRate(*queue, row).deliveries == 0) return true;
  Advance(*queue, &row);
  if (!entry_.Planted(PlantedBug::kGroupRateIgnored)) row.bucket.Take();
  Store(queue, group, &row);
  if (row.closed()) MoveLanes(queue, group, row);
  return true;
}

void GroupGates::Refund(CachedQueue* queue, uint32_t lane, int64_t age_us) {
  if (lane == 0 || queue->row.groups == 0 || entry_.Planted(PlantedBug::kRefundForgotten)) return;
  std::string bytes;
  const std::string_view group = rules_.ReadLane(lane, &bytes).group;
  GroupRow row = rules_.ReadGroup(*queue, group);
  const bool was_closed = row.closed();
  Advance(*queue, &row);
  if (!row.exists || !row.bucket.Refunds(age_us)) return;
  row.bucket.Refund();
  Store(queue, group, &row);
  if (row.closed() != was_closed) MoveLanes(queue, group, row);
}

void GroupGates::Snooze(CachedQueue* queue, uint32_t lane, int64_t until_us) {
  if (lane == 0 || until_us <= entry_.now_us) return;
  std::string bytes;
  const std::string_view group = rules_.ReadLane(lane, &bytes).group;
  if (group.empty()) return;
  GroupRow row = rules_.ReadGroup(*queue, group);
  if (row.snoozed_until_us >= until_us) return;
  row.snoozed_until_us = until_us;
  Advance(*queue, &row);
  Store(queue, group, &row);
  MoveLanes(queue, group, row);
}

void GroupGates::Configure(const storage::v1::ConfigureGroupCommand& command, storage::v1::QueueOutcome* outcome) {
  if (command.group().empty()) return;
  CachedQueue* queue = queues_.Find(command.queue());
  outcome->set_status(queue == nullptr ? storage::v1::QUEUE_STATUS_NOT_FOUND : storage::v1::QUEUE_STATUS_OK);
  if (queue == nullptr) return;
  GroupRow row = rules_.ReadGroup(*queue, command.group());
  storage::v1::GroupSettings* settings = outcome->mutable_group();
  const storage::v1::GroupSettings& rate = command.change_rate() ? command.settings() : row.settings;
  if (rate.has_deliveries_per_1000s()) {
    settings->set_deliveries_per_1000s(rate.deliveries_per_1000s());
    settings->set_burst(rate.burst());
    if (rate.has_rate_detail()) *settings->mutable_rate_detail() = rate.rate_detail();
  }
  const storage::v1::GroupSettings& limit = command.change_limit() ? command.settings() : row.settings;
  if (limit.has_max_leased()) settings->set_max_leased(limit.max_leased());
  const bool weighs = command.change_weight() && entry_.version >= kApplyVersionOfShares;
  const storage::v1::GroupSettings& share = weighs ? command.settings() : row.settings;
  if (share.has_weight()) settings->set_weight(share.weight());
  const bool sizes = command.change_max_tasks() && entry_.version >= kApplyVersionOfFullGroups;
  const storage::v1::GroupSettings& size = sizes ? command.settings() : row.settings;
  if (size.has_max_tasks()) settings->set_max_tasks(size.max_tasks());
  settings->set_paused((command.change_pause() ? command.settings() : row.settings).paused());
  if (command.change_pause() && !settings->paused()) row.snoozed_until_us = 0;
  row.settings = *settings;
  Advance(*queue, &row);
  Store(queue, command.group(), &row);
  MoveLanes(queue, command.group(), row);  // even if it stays open, because its limit may have risen
  queue->row.had_quotas |= settings->has_weight() || settings->has_max_tasks();
  if (!weighs || queue->row.laned == 0) return;
  for (const uint32_t lane : lane_index_.OfGroup(queue->row.lanes, command.group())) lanes_.Reshare(queue, lane);
}

void GroupGates::HandleDue() {
  int64_t& due_us = meta_.group_due_us;
  if (due_us > entry_.now_us) return;
  const Work before = ledger_.work();
  std::vector<std::string> keys;
  DueKey(RowKind::kGroupDue, std::exchange(due_us, kNever), 0, &key_);
  ledger_.Scan(key_, DueKey(RowKind::kGroupDue, kNever, 0, &value_), [&](std::string_view key, auto) {
    if (DueTimeOf(key) > entry_.now_us || keys.size() == kGroupsPerStepMax) {
      due_us = DueTimeOf(key);
      return false;
    }
    keys.emplace_back(key);
    return true;
  });
  for (const std::string_view key : keys) {
    if ((ledger_.work() - before).Reaches(kGroupStepBudget)) {
      due_us = DueTimeOf(key);
      return;
    }
    const GroupName name = GroupOfDueKey(key);
    CachedQueue* queue = queues_.Find(name.queue);
    GroupRow row = rules_.ReadGroup(*queue, name.group);
    FILA_INVARIANT(row.wake_up_us == DueTimeOf(key), "a due row outlived its group");
    Refresh(queue, name.group, &row);
  }
}

bool GroupGates::BeginReview(CachedQueue* queue) {
  if (queue->row.groups != 0) queue->row.review_from = "";
  return Review(queue);
}

bool GroupGates::Review(CachedQueue* queue) {
  const std::optional<std::string> from = std::exchange(queue->row.review_from, std::nullopt);
  if (!from.has_value()) return true;
  queues_.Touch(queue);
  const Work before = ledger_.work();
  std::vector<std::pair<std::string, GroupRow>> groups;
  const size_t name_at = NameKey(RowKind::kGroup, queue->row.number + 1, "", &value_).size();
  ledger_.Scan(NameKey(RowKind::kGroup, queue->row.number, *from, &key_), value_, [&](auto key, auto value) {
    groups.emplace_back(key.substr(name_at), DecodeGroup(value));
    return groups.size() <= kGroupsPerStepMax;
  });
  size_t done = 0;
  for (auto& [group, row] : groups) {
    if (done++ == kGroupsPerStepMax || (ledger_.work() - before).Reaches(kGroupStepBudget)) {
      queue->row.review_from = group;
      return false;
    }
    Refresh(queue, group, &row);
  }
  return true;
}

void GroupGates::Advance(const CachedQueue& queue, GroupRow* row) const {
  if (queue.deleted()) *row = {.wake_up_us = row->wake_up_us, .exists = row->exists};
  row->written_us = entry_.now_us;
  row->bucket = row->bucket.At(row->written_us, rules_.GroupRate(queue, *row));
  if (row->snoozed_until_us <= row->written_us) row->snoozed_until_us = 0;
}

void GroupGates::Store(CachedQueue* queue, std::string_view group, GroupRow* row) {
  queues_.Touch(queue);
  const uint32_t number = queue->row.number;
  const int64_t wake_up_us = NextWakeUpUs(*row);
  const int64_t opens_us = row->stopped() ? 0 : row->next_us();
  if (opens_us != 0 && (queue->opens_us <= row->written_us || opens_us < queue->opens_us)) queue->opens_us = opens_us;
  // A wake-up that comes too early plans the next one. So most deliveries leave the due row alone.
  if (row->wake_up_us <= row->written_us || row->wake_up_us > wake_up_us) {
    if (row->wake_up_us != 0) ledger_.Delete(GroupDueKey(row->wake_up_us, {number, group}, &key_));
    row->wake_up_us = wake_up_us;
    if (wake_up_us != 0) {
      ledger_.Put(GroupDueKey(wake_up_us, {number, group}, &key_), "");
      meta_.group_due_us = std::min(meta_.group_due_us, wake_up_us);
    }
  }
  NameKey(RowKind::kGroup, number, group, &key_);
  if (wake_up_us != 0 || row->has_settings()) {
    ledger_.Put(key_, Encoded(*row, &value_));
    if (!row->exists) ++queue->row.groups;
  } else if (row->exists) {
    ledger_.Delete(key_);
    if (--queue->row.groups == 0) queue->row.review_from.reset();
  }
}

void GroupGates::Refresh(CachedQueue* queue, std::string_view group, GroupRow* row) {
  const bool was_closed = row->closed();
  Advance(*queue, row);
  Store(queue, group, row);
  if (row->closed() != was_closed && !entry_.Planted(PlantedBug::kGroupNeverWoken)) MoveLanes(queue, group, *row);
}

void GroupGates::MoveLanes(CachedQueue* queue, std::string_view group, const GroupRow& row) {
  const bool closed = row.closed();
  if (!closed) queue->row.suspect_search.blocked = 0;
  if (queue->row.laned == 0) return;
  ledger_.CountRows(kPriorityMax + 1);  // the names of the lanes, which some nodes have in memory
  for (const uint32_t number : lane_index_.OfGroup(queue->row.lanes, group)) {
    lanes_.Change(queue, number, [&](LaneRow* lane) {
      if (lane->turn.is_none() || lane->turn.is_parked() == closed) return;
      lane->turn = closed ? LaneTurn::Parked() : TurnOnWaking(queue->row, *lane);
    });
  }
}

LaneTurn GroupGates::TurnOnWaking(const QueueRow& queue, const LaneRow& lane) const {
  if (entry_.version < kApplyVersionOfKeptTurns) return LaneTurn::Last();
  const uint64_t plain_turn = lane.priority == 0 && queue.plain_ready() > 0 ? queue.turn : kParked;
  // Active lanes have no rows, so it must not go behind them just because it finds none.
  const uint64_t turn = lane_index_.TurnAfterParking(lane, plain_turn);
  if (turn != 0 || entry_.version < kApplyVersionOfShares) return LaneTurn(turn);
  return LaneTurn(lane_index_.TurnAtRest(lane, queue.next_turn));
}

}  // namespace fila::queue
