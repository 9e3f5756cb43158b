// Owns the rows of lanes, and gives out their turns. task_picker.h explains both.
//
// A group has a limit on its leased tasks: one if groups are ordered, or max_leased_per_group.
// A lane keeps its turn when its group reaches the limit. The first dequeue that meets it parks it, and the end of any
// lease of the group brings it back. So lowering the limit needs no work, and raising it only concerns parked lanes.
// The same goes for the lanes that are busy when their queue becomes ordered. A lane that becomes busy while it is
// ordered has no turn at all, so switching the order off must look at every lane.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_LANES_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_LANES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// A dequeue ends when it has found this many lanes to park, or has woken as many.
inline constexpr size_t kParkingsMax = 1000;

// Not thread-safe.
class Lanes {
 public:
  Lanes(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, LeaseIndex& lease_index,
        LaneIndex& lane_index, DeliveryRules& rules)
      : entry_(entry),
        ledger_(ledger),
        meta_(meta),
        queues_(queues),
        lease_index_(lease_index),
        lane_index_(lane_index),
        rules_(rules) {}

  // Finds the active lanes of this lane's group. Call it for each lane that has leases, once all of them are counted.
  void Load(uint32_t queue, uint32_t number);

  // Lets `edit` change the lane's row, and brings its turn and those of its group up to date. Lane 0 is ignored.
  template <typename Edit>
  void Change(CachedQueue* queue, uint32_t number, const Edit& edit) {
    Rewrite(queue, number, Shares::kSame, edit);
  }
  // The same when the lane gains a lease (1), loses one (-1), or neither.
  template <typename Edit>
  void ChangeLeases(CachedQueue* queue, uint32_t number, int leases, const Edit& edit) {
    Rewrite(queue, number, leases == 0 ? Shares::kSame : Shares::kChanged, [&](LaneRow* lane) {
      if (leases != 0) lease_index_.CountIn(number, *lane, leases);
      edit(lane);
    });
  }
  // Sorts the lane anew, by its group's present share.
  void Reshare(CachedQueue* queue, uint32_t number) {
    Rewrite(queue, number, Shares::kChanged, [](LaneRow*) {});
  }
  // Creates the lane if it is new. Returns 0 if such a task needs none.
  uint32_t For(CachedQueue* queue, uint32_t priority, std::string_view group);
  void Park(CachedQueue* queue, uint32_t number);

  // Call this when the queue's settings have changed. `before`: its GroupLimit until then.
  void NoteGroupLimit(CachedQueue* queue, uint32_t before);
  // The next calls of Wake give turns to all lanes that are parked now.
  void PlanWaking(CachedQueue* queue);
  // Gives turns to lanes that were parked under a lower limit. Returns false if some may be left.
  bool Wake(CachedQueue* queue);
  // The same for lanes that were stopped while the queue was ordered.
  bool Free(CachedQueue* queue);
  // Begins that, and takes the first step.
  bool BeginFreeing(CachedQueue* queue);

 private:
  enum class Shares : uint8_t { kSame, kChanged };

  template <typename Edit>
  void Rewrite(CachedQueue* queue, uint32_t number, Shares shares, const Edit& edit) {
    if (number == 0) return;
    std::string bytes;
    LaneRow lane = rules_.ReadLane(number, &bytes);
    const LaneRow before = lane;
    edit(&lane);
    Write(queue, number, before, shares, &lane);
  }
  uint32_t NewNumber();
  void Write(CachedQueue* queue, uint32_t number, const LaneRow& before, Shares shares, LaneRow* lane);
  void Put(uint32_t number, const LaneRow& lane);
  void GiveTurn(CachedQueue* queue, uint32_t number, LaneTurn before, bool blocked, LaneRow* lane);
  // Enters a turn that is in no index into the one where it belongs.
  void FileTurn(CachedQueue* queue, uint32_t number, LaneRow* lane);
  void RemoveTurn(uint32_t number, const LaneRow& lane, LaneTurn turn);
  bool SharesWorkers(const LaneRow& lane) const {
    return entry_.version >= kApplyVersionOfShares && !lane.group.empty();
  }
  // Sorts the group's other active lanes anew. Its idle ones stay until a dequeue meets them, which most never do.
  void ReshareSiblings(CachedQueue* queue, const LaneRow& lane);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  LeaseIndex& lease_index_;
  LaneIndex& lane_index_;
  DeliveryRules& rules_;
  std::string key_;
  std::string end_key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_LANES_H_
