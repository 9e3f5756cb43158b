// Rates, pauses and snoozes of groups, and their own limits (docs/TASK-RULES.md, Groups).
//
// Each of the first three closes a group. Its lanes are then parked, so its tasks stay ready and in order, and no
// dequeue reads past them. A due row says when to open it. All lanes of a group wake in the same step, so none of its
// priorities can pass another. They keep their turns, or a group beside many others would never reach its rate.
//
// A group's row is independent of its lanes. Otherwise a customer who sends one task at a time would have no limit.
#ifndef FILA_SERVER_QUEUE_MACHINE_GROUP_GATES_H_
#define FILA_SERVER_QUEUE_MACHINE_GROUP_GATES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "server/queue/machine/machine_parts.h"
#include "server/queue/rows/group_row.h"

namespace fila::queue {

// Writes the rows of groups; DeliveryRules reads them. Not thread-safe.
class GroupGates {
 public:
  explicit GroupGates(const MachineParts& machine) : machine_(machine) {}

  // Counts a delivery from this lane. Returns false, and counts nothing, if its group is closed.
  bool Pass(CachedQueue* queue, uint32_t lane);
  // Takes such a delivery back, up to the burst.
  void Refund(CachedQueue* queue, uint32_t lane, int64_t age_us);
  // Whether a rate limits this group. It reads without counting, so it can serve results.
  bool HasRate(const CachedQueue& queue, std::string_view group);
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
  uint64_t TurnOnWaking(const QueueRow& queue, const LaneRow& lane) const;

  MachineParts machine_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_GROUP_GATES_H_
