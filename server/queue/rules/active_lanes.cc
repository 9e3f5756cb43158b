#include "server/queue/rules/active_lanes.h"

#include <algorithm>
#include <limits>

#include "common/base/invariant.h"

namespace fila::queue {
namespace {

// If even the lightest group holds tasks, each has several slots, and a few long tasks stop none. An extra turn would
// then mostly cost quick groups a slot. So up to this many of its tasks count as surplus too.
constexpr uint64_t kHandicapOfBusyMax = 2;

// How many tasks a group holds beyond those that it would at the load of the lightest one, rounded up.
uint64_t Surplus(const Share& share, const Share& lightest) {
  return share.held - share.weight * lightest.held / lightest.weight;
}

// The surplus that an extra turn must make up for. A weight divides it, but only as far as other groups have taken
// turns while the lightest waited. Beside a single group, an extra turn could take that group's only slot.
uint64_t Handicap(const Share& share, const Share& lightest, uint64_t lightest_waited) {
  const uint64_t surplus = Surplus(share, lightest);
  const uint64_t divisor = std::clamp<uint64_t>(lightest_waited, 1, share.weight);
  return (surplus + divisor - 1) / divisor + std::min(lightest.held, kHandicapOfBusyMax);
}

// Whether `turns` is at least kWaitPerSurplus to the power of `tasks`.
bool HasWaitedEnough(uint64_t turns, uint64_t tasks) {
  for (; tasks > 0 && turns > 0; --tasks) turns /= kWaitPerSurplus;
  return turns > 0;
}

}  // namespace

Contenders::const_iterator NextShare(const Contenders& all, const Contender& one) {
  return all.upper_bound({.share = one.share, .turn = std::numeric_limits<uint64_t>::max()});
}

Decision Decide(const Contenders& all, uint64_t next_turn, uint32_t passes) {
  const auto lightest = all.begin();
  if (all.size() == 1 || lightest->resumes) return {.winner = lightest, .passes = passes};
  auto winner = lightest;
  uint64_t best_claim = next_turn - winner->turn;
  bool passes_one = false;
  auto rival = NextShare(all, *lightest);
  for (size_t loads = 1; loads < kLoadsComparedMax && rival != all.end(); ++loads, rival = NextShare(all, *rival)) {
    const uint64_t surplus = Surplus(rival->share, lightest->share);
    if (surplus == 0 && rival->resumes) return {.winner = rival, .passes = passes};
    passes_one |= surplus > 0 && rival->turn < lightest->turn;
    if (surplus > 0 && passes < kWaitPerSurplus) continue;
    const uint64_t waited = next_turn - rival->turn;
    if (surplus > 0 && !HasWaitedEnough(waited, Handicap(rival->share, lightest->share, next_turn - lightest->turn)))
      continue;
    const uint64_t claim = surplus == 0 ? waited : waited / kWaitPerSurplus;
    if (claim < best_claim || (surplus == 0 && claim == best_claim)) continue;
    winner = rival;
    best_claim = claim;
  }
  if (Surplus(winner->share, lightest->share) > 0) return {.winner = winner};
  return {.winner = winner, .passes = std::min(passes + (passes_one ? 1 : 0), kWaitPerSurplus)};
}

void ActiveLanes::Add(uint32_t lanes, uint32_t priority, const Contender& contender) {
  const bool is_new = by_lane_.try_emplace(contender.lane, Filed{lanes, priority, contender}).second;
  FILA_INVARIANT(is_new, "a lane has two turns");
  OfQueue& queue = queues_[lanes];
  Contenders& all = queue.contenders[priority];
  all.insert(all.end(), contender);  // it has usually just got the last turn
  queue.busy.active.set(priority);
}

void ActiveLanes::Remove(uint32_t lane) {
  const auto known = by_lane_.find(lane);
  FILA_INVARIANT(known != by_lane_.end(), "a lane is active, but its group holds no task");
  const Filed& filed = known->second;
  const auto queue = queues_.find(filed.lanes);
  Contenders& all = queue->second.contenders[filed.priority];
  all.erase(filed.contender);
  queue->second.busy.active.set(filed.priority, !all.empty());
  by_lane_.erase(known);
  ForgetIfIdle(queue);
}

void ActiveLanes::CountLeases(uint32_t lanes, uint32_t priority, int leases) {
  const auto queue = queues_.try_emplace(lanes).first;
  queue->second.leases[priority] += static_cast<uint32_t>(leases);
  queue->second.busy.leased.set(priority, queue->second.leases[priority] != 0);
  ForgetIfIdle(queue);
}

void ActiveLanes::ForgetIfIdle(Queues::iterator queue) {
  if (queue->second.busy.leased.none() && queue->second.busy.active.none()) queues_.erase(queue);
}

ActiveLanes::Busy ActiveLanes::BusyIn(uint32_t lanes) const {
  const auto queue = queues_.find(lanes);
  return queue == queues_.end() ? Busy() : queue->second.busy;
}

const Contenders& ActiveLanes::Of(uint32_t lanes, uint32_t priority) const {
  const auto queue = queues_.find(lanes);
  return queue == queues_.end() ? nobody_ : queue->second.contenders[priority];
}

}  // namespace fila::queue
