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
  Lanes(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, QueueCache& queues, LaneIndex& lane_index,
        DeliveryRules& rules)
      : entry_(entry), ledger_(ledger), meta_(meta), queues_(queues), lane_index_(lane_index), rules_(rules) {}

  // Lets `edit` change the lane's row, and brings its turn and those of its group up to date. Lane 0 is ignored.
  template <typename Edit>
  void Change(CachedQueue* queue, uint32_t number, const Edit& edit) {
    if (number == 0) return;
    std::string bytes;
    LaneRow lane = rules_.ReadLane(number, &bytes);
    const LaneRow before = lane;
    edit(&lane);
    Write(queue, number, before, &lane);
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
  uint32_t NewNumber();
  void Write(CachedQueue* queue, uint32_t number, const LaneRow& before, LaneRow* lane);
  void Put(uint32_t number, const LaneRow& lane);
  void GiveTurn(CachedQueue* queue, uint32_t number, LaneTurn before, bool blocked, LaneRow* lane);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  QueueCache& queues_;
  LaneIndex& lane_index_;
  DeliveryRules& rules_;
  std::string key_;
  std::string end_key_;
  std::string value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_LANES_H_
