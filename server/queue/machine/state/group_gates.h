// Rates, pauses and snoozes of groups, and their own limits (docs/internals/task-rules.md, Groups).
//
// Each of the first three closes a group. Its lanes are then parked, so its tasks stay ready and in order, and no
// dequeue reads past them. A due row says when to open it. All lanes of a group wake in the same step, so none of its
// priorities can pass another. They keep their turns, or a group beside many others would never reach its rate.
//
// A group's row is independent of its lanes. Otherwise a customer who sends one task at a time would have no limit.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_GROUP_GATES_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_GROUP_GATES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/rows/group_row.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// Writes the rows of groups; DeliveryRules reads them. Not thread-safe.
class GroupGates {
 public:
  GroupGates(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, LaneIndex& lane_index,
             DeliveryRules& rules, Lanes& lanes)
      : entry_(entry),
        ledger_(ledger),
        meta_(meta),
        queues_(queues),
        lane_index_(lane_index),
        rules_(rules),
        lanes_(lanes) {}

  // Counts a delivery from this lane. Returns false, and counts nothing, if its group is closed.
  bool Pass(CachedQueue* queue, uint32_t lane);
  // Takes such a delivery back, up to the burst.
  void Refund(CachedQueue* queue, uint32_t lane, int64_t age_us);
  // Closes the group of this lane, if it has one, at least until then.
  void Snooze(CachedQueue* queue, uint32_t lane, int64_t until_us);
  void Configure(const storage::v1::ConfigureGroupCommand& command, storage::v1::QueueOutcome* outcome);
  // Opens or forgets some of the groups whose time has come.
  void HandleDue();

  // Call this when the queue has a new rate per group, or was deleted. Returns false if groups are left for Review.
  bool BeginReview(CachedQueue* queue);
  // Brings some more of its groups up to date. Returns true if none are left.
  bool Review(CachedQueue* queue);

 private:
  // Brings a row up to the entry's time and the present rate.
  void Advance(const CachedQueue& queue, GroupRow* row) const;
  // Writes an advanced row with its due row, or deletes it if it says nothing.
  void Store(CachedQueue* queue, std::string_view group, GroupRow* row);
  // Advances and stores a row. If that opens or closes the group, its lanes follow.
  void Refresh(CachedQueue* queue, std::string_view group, GroupRow* row);
  // Parks the lanes of a closed group, or wakes those of an open one.
  void MoveLanes(CachedQueue* queue, std::string_view group, const GroupRow& row);
  LaneTurn TurnOnWaking(const QueueRow& queue, const LaneRow& lane) const;

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  LaneIndex& lane_index_;
  DeliveryRules& rules_;
  Lanes& lanes_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_GROUP_GATES_H_
