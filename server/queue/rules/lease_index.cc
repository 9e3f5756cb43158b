#include "server/queue/rules/lease_index.h"

namespace fila::queue {
namespace {

template <typename Counts, typename Key>
void CountDown(Counts* counts, const Key& key) {
  const auto found = counts->find(key);
  if (found != counts->end() && --found->second == 0) counts->erase(found);
}

}  // namespace

void LeaseIndex::Add(uint32_t queue, const TaskRow& row) {
  OfQueue& held = queues_[queue];
  auto worker = held.leases.find(row.worker_id);
  if (worker == held.leases.end()) worker = held.leases.emplace(row.worker_id, 0).first;
  ++worker->second;
  if (row.lane == 0) ++held.in_line;
  if (row.suspicion != Suspicion::kNone) held.trials.emplace(row.worker_id, Trial{row.sequence, row.alone});
  held.places.insert(held.places.end(), {row.lane, row.sequence});
}

void LeaseIndex::Remove(uint32_t queue, const TaskRow& row) {
  OfQueue& held = queues_[queue];
  CountDown(&held.leases, row.worker_id);
  if (row.lane == 0) --held.in_line;
  if (row.suspicion != Suspicion::kNone) held.trials.erase(std::string(row.worker_id));
  held.places.erase({row.lane, row.sequence});
  if (held.leases.empty()) queues_.erase(queue);
}

void LeaseIndex::CountIn(uint32_t number, const LaneRow& lane, int leases) {
  if (leases > 0) ++in_lane_[number];
  if (leases < 0) CountDown(&in_lane_, number);
  active_.CountLeases(lane.lanes, lane.priority, leases);
}

uint64_t LeaseIndex::LeasedInLine(uint32_t queue) const {
  const auto held = queues_.find(queue);
  return held == queues_.end() ? 0 : held->second.in_line;
}

bool LeaseIndex::HoldsAny(uint32_t queue, std::string_view worker_id) const {
  const auto held = queues_.find(queue);
  return held != queues_.end() && held->second.leases.contains(worker_id);
}

const LeaseIndex::Trials& LeaseIndex::TrialsOf(uint32_t queue) const {
  const auto held = queues_.find(queue);
  return held == queues_.end() ? nothing_.trials : held->second.trials;
}

const LeaseIndex::Places& LeaseIndex::Leases(uint32_t queue) const {
  const auto held = queues_.find(queue);
  return held == queues_.end() ? nothing_.places : held->second.places;
}

void LeaseIndex::VisitHolders(uint32_t queue, std::string_view worker_id, const HolderVisitor& visit) const {
  for (auto held = queues_.lower_bound(queue); held != queues_.end(); ++held) {
    const auto& leases = held->second.leases;
    for (auto at = leases.lower_bound(held->first == queue ? worker_id : ""); at != leases.end(); ++at) {
      if (!visit(held->first, at->first, at->second)) return;
    }
  }
}

}  // namespace fila::queue
