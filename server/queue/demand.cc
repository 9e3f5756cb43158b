#include "server/queue/demand.h"

#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "server/queue/delivery_view.h"

namespace fila::queue {
namespace {

// The ready tasks in lanes that their groups let out. Suspects are in no lane.
uint64_t FreeInLanes(DeliveryView* view) {
  const CachedQueue& queue = view->queue();
  const bool ordered = queue.settings.ordered_groups() || queue.settings.groups_were_ordered();
  if (!ordered && view->rules().GroupLimit(queue) == 0) return queue.row.laned;
  absl::flat_hash_map<std::string, uint64_t> rooms;  // by group, because its priorities share the limit
  uint64_t free = 0;
  uint64_t held = 0;
  const bool saw_all = view->VisitTurns([&](uint32_t, const LaneRow& lane, std::optional<uint64_t> room) {
    uint64_t tasks = lane.ready;
    if (room.has_value()) {
      uint64_t& left = rooms.try_emplace(std::string(lane.group), *room).first->second;
      tasks = std::min(tasks, left);
      left -= tasks;
    }
    free += tasks;
    held += lane.ready - tasks;
    return true;
  });
  return saw_all ? free : queue.row.laned - held;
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
