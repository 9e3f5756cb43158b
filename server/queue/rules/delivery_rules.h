// The rules that keep a ready task from a worker: pauses, limits, ordered groups and suspects
// (docs/internals/task-rules.md). TaskMachine decides deliveries by them, and views explain by the same rules why a
// task waits (wait_causes.h).
#ifndef FILA_SERVER_QUEUE_RULES_DELIVERY_RULES_H_
#define FILA_SERVER_QUEUE_RULES_DELIVERY_RULES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/common/planted_bug.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/group_row.h"
#include "server/queue/rows/ledger.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rules/lane_index.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// How many suspects of a queue are leased at a time. The hints name their workers.
inline constexpr size_t kTrialsMax = 256;

inline bool IsLastAttempt(const CachedQueue& queue, const TaskRow& row, uint32_t attempt) {
  const uint32_t attempts_max = queue.settings.max_attempts();
  return attempts_max != 0 && attempt - row.attempts_forgiven >= attempts_max;
}

// Whether the task's next attempt needs a worker that has no other task.
inline bool NeedsWholeWorker(const CachedQueue& queue, const TaskRow& row) {
  return row.suspicion == Suspicion::kExpired && IsLastAttempt(queue, row, row.attempt + 1);
}

// Only reads. Its reads count towards an entry's budget, so changing them needs a new apply version. Not thread-safe.
class DeliveryRules {
 public:
  // All arguments outlive it.
  DeliveryRules(const Ledger* ledger, LaneIndex* lanes, const LeaseIndex* lease_index, const uint32_t* apply_version,
                const int64_t* now_us, PlantedBug bug)
      : ledger_(ledger),
        lanes_(lanes),
        lease_index_(lease_index),
        apply_version_(apply_version),
        now_us_(now_us),
        bug_(bug) {}

  // Counts its reads, as this class does.
  const Table& table() const { return ledger_->table(); }

  bool IsPaused(const CachedQueue& queue) const;
  // How many more tasks of the queue can be leased; nothing if there is no limit.
  std::optional<uint64_t> RoomInQueue(const CachedQueue& queue) const;
  // How many ready tasks the pause and max_leased let out.
  uint64_t Leasable(const CachedQueue& queue) const;
  // The same with the rate.
  uint64_t Deliverable(const CachedQueue& queue, int64_t now_us) const;

  // The lane must exist. The row has a view into `bytes`.
  LaneRow ReadLane(uint32_t number, std::string* bytes);
  uint32_t PriorityOf(const TaskRow& row);
  // Whether the tasks of the lane's group are processed one at a time.
  bool IsOrdered(const CachedQueue& queue, const LaneRow& lane) const;
  // How many tasks of a group can be leased at a time; 0: any number.
  uint32_t GroupLimit(const CachedQueue& queue) const;
  // The same for one group, which may have a limit of its own.
  uint32_t GroupLimit(const CachedQueue& queue, std::string_view group);
  // The rate of each group, and that of one which may have its own.
  DeliveryRate GroupRate(const CachedQueue& queue) const;
  DeliveryRate GroupRate(const CachedQueue& queue, const GroupRow& group) const;
  // Whether a rate limits this group. It reads without counting, so it can serve results.
  bool HasRate(const CachedQueue& queue, std::string_view group);
  // Whether any group of the queue has a rate, a snooze or settings (group_gates.h).
  bool HasGates(const CachedQueue& queue) const { return queue.row.groups != 0 || GroupRate(queue).deliveries != 0; }
  GroupRow ReadGroup(const CachedQueue& queue, std::string_view group);
  bool IsClosed(const CachedQueue& queue, std::string_view group) {
    return queue.row.groups != 0 && ReadGroup(queue, group).closed();
  }
  // Whether a task of the lane's group is leased, waits for its retry, or is a suspect.
  bool IsGroupBusy(const LaneRow& lane);
  // How many more tasks of the lane's group can be leased, suspects aside; nothing if there is no limit.
  std::optional<uint64_t> RoomInGroup(const CachedQueue& queue, uint32_t number, const LaneRow& lane);
  // The same by its rate, pause and snooze alone.
  std::optional<uint64_t> StartsInGroup(const CachedQueue& queue, std::string_view name);
  // Whether the group is paused or snoozed. Its rate does not hold back a task that resumes.
  bool StopsResuming(const CachedQueue& queue, std::string_view group);
  // Whether a suspect of this lane can be leased.
  bool HasRoomForSuspect(const CachedQueue& queue, uint32_t number);
  // RoomInGroup and HasRoomForSuspect by the group's order and limit alone, whatever its rate is, and even if it is
  // closed.
  std::optional<uint64_t> PlacesInGroup(const CachedQueue& queue, uint32_t number, const LaneRow& lane);
  bool HasPlaceForSuspect(const CachedQueue& queue, uint32_t number, const LaneRow& lane);
  uint32_t WeightOf(const CachedQueue& queue, std::string_view group) {
    return queue.row.had_quotas ? ReadGroup(queue, group).weight() : 1;
  }
  // That of the lane's group, over all priorities. Tasks without a group count as one, and 0 stands for the line.
  Share ShareOf(const CachedQueue& queue, uint32_t number, const LaneRow& lane);
  // Whether the lane's next task comes from its rotation. In an ordered group, those that are left there come first.
  bool IsRotationNext(const CachedQueue& queue, const LaneRow& lane) const;
  // The next lane of the same group that has a higher priority and ready tasks; 0 if there is none.
  uint32_t LaneAhead(const LaneRow& lane);

  // Whether this suspect and the other tasks are delivered in turns.
  bool TakesTurns(const TaskRow& row) const;
  // Whether another suspect of the queue can be leased.
  bool HasRoomForTrial(const CachedQueue& queue) const;
  // Whether QueueRow::freed_worker still has tasks.
  bool IsFreeingWorker(const CachedQueue& queue) const;
  Allowed AllowedFor(const CachedQueue& queue, std::string_view worker_id) const;

 private:
  bool Planted(PlantedBug bug) const { return IsPlanted(bug, bug_); }

  const Ledger* ledger_;
  LaneIndex* lanes_;
  const LeaseIndex* lease_index_;
  const uint32_t* apply_version_;
  const int64_t* now_us_;
  PlantedBug bug_;
  std::string key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_DELIVERY_RULES_H_
