// Lets a view ask DeliveryRules about one queue. It has its own caches and meter, so it leaves no trace in the state
// machine.
#ifndef FILA_SERVER_QUEUE_VIEWS_DELIVERY_VIEW_H_
#define FILA_SERVER_QUEUE_VIEWS_DELIVERY_VIEW_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "server/queue/rows/meter.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// VisitTurns stops after this many lanes, or rows.
inline constexpr size_t kTurnsVisitedMax = 1000;
inline constexpr uint64_t kTurnRowsVisitedMax = 8000;

// Not thread-safe. Nothing may be applied while it exists.
class DeliveryView {
 public:
  // `lease_index` is that of the state machine that wrote `table`.
  DeliveryView(const Table& table, const LeaseIndex& lease_index, std::string_view queue);
  DeliveryView(const DeliveryView&) = delete;
  DeliveryView& operator=(const DeliveryView&) = delete;

  // Without the queue, nothing else may be called.
  bool has_queue() const { return queue_ != nullptr; }
  const CachedQueue& queue() const { return *queue_; }
  const MetaRow& meta() const { return meta_; }
  const Table& table() const { return meter_; }
  const Work& work() const { return meter_.work(); }
  const LeaseIndex& lease_index() const { return lease_index_; }
  LaneIndex& lanes() { return lanes_; }
  DeliveryRules& rules() { return rules_; }

  // Whether a dequeue reaches the lane: it has a turn, or is parked and about to be woken.
  bool HasTurn(const LaneRow& lane) const {
    return lane.turn.is_waiting() || (lane.turn.is_parked() && lane.turn.number() < queue_->row.wake_before);
  }
  // Visits such lanes, higher priorities first, until the visitor returns false. `room` is as from RoomInGroup. Returns
  // whether it has visited all.
  using TurnVisitor = std::function<bool(uint32_t number, const LaneRow& lane, std::optional<uint64_t> room)>;
  bool VisitTurns(const TurnVisitor& visit) { return VisitLanes(0, queue_->row.wake_before, visit); }
  // The same for all parked lanes.
  bool VisitParked(const TurnVisitor& visit) { return VisitLanes(kParked, queue_->row.next_turn, visit); }

 private:
  // The lanes with a turn from `from` on, and those that were parked before the turn `parked_before`.
  bool VisitLanes(uint64_t from, uint64_t parked_before, const TurnVisitor& visit);

  Meter meter_;
  const LeaseIndex& lease_index_;
  MetaRow meta_;
  Ledger ledger_{&meter_};
  LaneIndex lanes_{&ledger_};
  QueueCache queues_{&ledger_};
  DeliveryRules rules_{&ledger_,         &lanes_, &lease_index_, &meta_.kept_version, &meta_.applied.cluster_time_us,
                       PlantedBug::kNone};
  const CachedQueue* queue_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_DELIVERY_VIEW_H_
