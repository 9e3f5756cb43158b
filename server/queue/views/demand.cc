#include "server/queue/views/demand.h"

#include <optional>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "server/queue/views/delivery_view.h"

namespace fila::queue {
namespace {

// How many tasks the lane's group lets out in kDemandSpanUs. Credit grows while nothing is applied, so an open group
// counts with a full bucket, and a closed one from when it opens.
uint64_t RoomSoon(DeliveryView* view, uint32_t number, const LaneRow& lane) {
  const GroupRow group = view->rules().ReadGroup(view->queue(), lane.group);
  if (group.stopped()) return 0;
  const int64_t now_us = std::max(view->meta().applied.cluster_time_us, group.next_us());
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

// The ready suspects, less those of the first ones whose groups are paused or snoozed.
uint64_t FreeSuspects(DeliveryView* view) {
  const QueueRow& row = view->queue().row;
  uint64_t free = row.suspects;
  if (free == 0 || row.groups == 0) return free;
  std::string from;
  std::string to;
  std::string bytes;
  SuspectRange(row, &from, &to);
  size_t seen = 0;
  view->table().Scan(from, to, [&](std::string_view key, auto) {
    const uint32_t lane = LaneOfSuspect(key);
    if (lane != 0 && view->rules().ReadGroup(view->queue(), view->rules().ReadLane(lane, &bytes).group).stopped())
      --free;
    return ++seen < kTurnsVisitedMax;
  });
  return free;
}

}  // namespace

Demand ReadDemand(const Table& table, const Holdings& holdings, std::string_view queue) {
  DeliveryView view(table, holdings, queue);
  if (!view.has_queue()) return {};
  const QueueRow& row = view.queue().row;
  Demand demand{.leased = row.leased, .ready = view.rules().Leasable(view.queue()), .rate = TokenBucket(view.queue())};
  if (demand.ready == 0) return demand;
  const uint64_t trials_left = kTrialsMax - std::min(kTrialsMax, holdings.TrialsOf(row.number).size());
  demand.ready =
      std::min(demand.ready, row.plain_ready() + FreeInLanes(&view) + std::min(FreeSuspects(&view), trials_left));
  return demand;
}

}  // namespace fila::queue
