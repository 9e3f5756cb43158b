#include "server/queue/views/delivery_view.h"

#include <algorithm>
#include <string>
#include <vector>

namespace fila::queue {
namespace {

// Often the first lane is enough.
constexpr size_t kTurnsAtOnce = 32;

}  // namespace

DeliveryView::DeliveryView(const Table& table, const LeaseIndex& lease_index, std::string_view queue)
    : meter_(table), lease_index_(lease_index), queue_(queues_.Find(queue)) {
  std::string key;
  std::string bytes;
  if (meter_.Get(KindKey(RowKind::kMeta, &key), &bytes)) meta_ = DecodeMeta(bytes);
}

bool DeliveryView::VisitLanes(uint64_t from, uint64_t parked_before, const TurnVisitor& visit) {
  const QueueRow& row = queue_->row;
  if (row.laned == 0) return true;
  const uint64_t rows_end = work().rows + kTurnRowsVisitedMax;
  size_t visited = 0;
  std::string bytes;
  const auto visit_turn = [&](const Turn& turn) {
    if (visited++ == kTurnsVisitedMax || work().rows >= rows_end) return false;
    const LaneRow lane = rules_.ReadLane(turn.lane, &bytes);
    return visit(turn.lane, lane, rules_.RoomInGroup(*queue_, turn.lane, lane));
  };
  for (uint32_t priority = kPriorityMax + 1; priority-- > 0;) {
    std::vector<Turn> turns;
    do {
      turns = lanes_.Next(row.lanes, priority, turns.empty() ? from : turns.back().turn + 1, kTurnsAtOnce);
      if (!std::ranges::all_of(turns, visit_turn)) return false;
    } while (turns.size() == kTurnsAtOnce);
    if (from != kParked) {
      for (const Contender& active : lease_index_.active().Of(row.lanes, priority)) {
        if (!visit_turn({.turn = active.turn, .lane = active.lane})) return false;
      }
    }
    if (parked_before == 0) continue;
    turns = lanes_.Parked(row.lanes, priority, parked_before, kTurnsVisitedMax + 1);
    if (!std::ranges::all_of(turns, visit_turn)) return false;
  }
  return true;
}

}  // namespace fila::queue
