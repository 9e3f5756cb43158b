#include "server/queue/demand.h"

#include <optional>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "server/queue/delivery_view.h"

namespace fila::queue {
namespace {

// How many tasks the lane's group lets out in kDemandSpanUs. Credit grows while nothing is applied, so an open group
// counts with a full bucket.
uint64_t RoomSoon(DeliveryView* view, uint32_t number, const LaneRow& lane) {
  const GroupRow group = view->rules().ReadGroup(view->queue(), lane.group);
  if (group.settings.paused() || group.snoozed_until_us != 0) return 0;
  const int64_t now_us = view->meta().applied.cluster_time_us;
  const TokenBucket bucket = group.closed() ? group.bucket : TokenBucket();
  const uint64_t allowed =
      bucket.At(now_us, view->rules().GroupRate(view->queue(), group)).Allows(now_us, kDemandSpanUs);
  return std::min(allowed, view->rules().PlacesInGroup(view->queue(), number, lane).value_or(allowed));
}

// The ready tasks in lanes that their groups let out. Suspects are in no lane.
uint64_t FreeInLanes(DeliveryView* view) {
  const CachedQueue& queue = view->queue();
  const bool ordered = queue.settings.ordered_groups() || queue.settings.groups_were_ordered();
  const bool gated = view->rules().HasGates(queue);
  if (!ordered && !gated && view->rules().GroupLimit(queue) == 0) return queue.row.laned;
  absl::flat_hash_set<std::string> groups;
  uint64_t free = 0;
  uint64_t held = 0;
  std::string bytes;
  const uint64_t parked_before = gated ? queue.row.next_turn : queue.row.wake_before;
  const bool saw_all =
      view->VisitLanes(parked_before, [&](uint32_t number, const LaneRow& lane, std::optional<uint64_t> room) {
        if (!groups.emplace(lane.group).second) return true;
        if (gated && !lane.group.empty()) room = RoomSoon(view, number, lane);
        uint64_t ready = lane.ready;  // of the whole group, because its priorities share the limit
        for (const uint32_t other : view->lanes().Siblings(lane)) ready += view->rules().ReadLane(other, &bytes).ready;
        const uint64_t tasks = std::min(ready, room.value_or(ready));
        free += tasks;
        held += ready - tasks;
        return true;
      });
  // A lane that was stopped while the queue was ordered has no turn, but gets one when its suspect is leased.
  const bool may_wake = ordered && !queue.settings.ordered_groups() && queue.row.suspects > 0;
  return saw_all && !may_wake ? free : queue.row.laned - held;
}

}  // namespace

Demand ReadDemand(const Table& table, const Holdings& holdings, std::string_view queue) {
  DeliveryView view(table, holdings, queue);
  if (!view.has_queue()) return {};
  const QueueRow& row = view.queue().row;
  Demand demand{.leased = row.leased, .ready = view.rules().Leasable(view.queue()), .rate = TokenBucket(view.queue())};
  if (demand.ready == 0) return demand;
  const uint64_t trials_left = kTrialsMax - std::min(kTrialsMax, holdings.TrialsOf(row.number).size());
  demand.ready = std::min(demand.ready, row.plain_ready() + FreeInLanes(&view) + std::min(row.suspects, trials_left));
  return demand;
}

}  // namespace fila::queue
