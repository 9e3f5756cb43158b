#include "server/queue/views/demand.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "server/queue/apply_version.h"
#include "server/queue/rules/resuming.h"
#include "server/queue/views/delivery_view.h"

namespace fila::queue {
namespace {

// Sorts the ready tasks in lanes into a Demand. Suspects are in no lane.
class LaneCounter {
 public:
  LaneCounter(DeliveryView* view, Demand* demand)
      : view_(view), rules_(view->rules()), queue_(view->queue()), demand_(demand) {
    for (const ResumingTask& task : FindResuming(rules_, queue_, kTurnsVisitedMax)) {
      uint64_t& of_group = resuming_[task.group];
      if (of_group == task.places) continue;
      ++of_group;
      ++demand_->queue.resuming;
    }
  }

  void Count() {
    const bool ordered = queue_.settings.ordered_groups() || queue_.settings.groups_were_ordered();
    const bool gated = rules_.HasGates(queue_);
    demand_->unseen = queue_.row.laned;
    if (!ordered && !gated && rules_.GroupLimit(queue_) == 0) return;
    const auto add = [this](uint32_t number, const LaneRow& lane, auto) { return AddGroup(number, lane); };
    const bool saw_turns = view_->VisitTurns(add);
    const bool saw_parked = !gated || view_->VisitParked(add);
    // A lane that was stopped while the queue was ordered has no turn, but is about to get one.
    const bool may_wake = queue_.row.free_from.has_value() ||
                          (queue_.row.suspects > 0 && view_->meta().kept_version < kApplyVersionOfFreedLanes);
    if (!saw_turns || (ordered && !queue_.settings.ordered_groups() && may_wake)) return;
    demand_->unseen_from_us = saw_parked ? kNever : AddNextToOpen();
  }

 private:
  bool AddGroup(uint32_t number, const LaneRow& lane) {
    if (!seen_.emplace(lane.group).second) return true;
    uint64_t ready = lane.ready;  // of the whole group, because its priorities share the limits
    for (const uint32_t other : view_->lanes().Siblings(lane)) ready += rules_.ReadLane(other, &bytes_).ready;
    demand_->unseen -= ready;
    const GroupRow group = rules_.ReadGroup(queue_, lane.group);
    const uint64_t tasks = std::min(ready, rules_.PlacesInGroup(queue_, number, lane).value_or(ready));
    if (group.stopped() || tasks == 0) return true;
    const DeliveryRate rate = lane.group.empty() ? DeliveryRate() : rules_.GroupRate(queue_, group);
    if (rate.deliveries == 0) {
      demand_->free += tasks;
    } else {
      const auto resuming = resuming_.find(lane.group);
      demand_->groups.push_back({.tasks = tasks,
                                 .rate = group.bucket.At(view_->meta().applied.cluster_time_us, rate),
                                 .resuming = resuming == resuming_.end() ? 0 : resuming->second});
    }
    return true;
  }

  // Too many groups wait to look at each, so this takes the first to open, among those of all queues. Returns when the
  // next of the others may open.
  int64_t AddNextToOpen() {
    if (queue_.row.review_from.has_value()) return 0;
    const uint64_t rows_end = view_->work().rows + kTurnRowsVisitedMax / 2;
    int64_t next_us = kNever;
    std::string from;
    std::string to;
    std::string bytes;
    DueKey(RowKind::kGroupDue, view_->meta().group_due_us, 0, &from);
    view_->table().Scan(from, DueKey(RowKind::kGroupDue, kNever, 0, &to), [&](std::string_view key, auto) {
      if (view_->work().rows >= rows_end) {
        next_us = DueTimeOf(key);
        return false;
      }
      const GroupName name = GroupOfDueKey(key);
      if (name.queue != queue_.row.number) return true;
      const std::vector<uint32_t> lanes = view_->lanes().OfGroup(queue_.row.lanes, name.group);
      return lanes.empty() || AddGroup(lanes.front(), rules_.ReadLane(lanes.front(), &bytes));
    });
    return next_us;
  }

  DeliveryView* view_;
  DeliveryRules& rules_;
  const CachedQueue& queue_;
  Demand* demand_;
  absl::flat_hash_set<std::string> seen_;                  // groups
  std::map<std::string, uint64_t, std::less<>> resuming_;  // by group
  std::string bytes_;
};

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

uint64_t Demand::At(int64_t now_us, int64_t span_us) const {
  const auto soon = [&](const Rated& rated) {
    return std::min(rated.tasks, std::min(rated.tasks, rated.rate.Allows(now_us, span_us)) + rated.resuming);
  };
  uint64_t ready = free + (unseen_from_us <= Later(now_us, span_us) ? unseen : 0);
  for (const Rated& group : groups) ready += soon(group);
  return leased + std::min(ready, soon(queue));
}

Demand ReadDemand(const Table& table, const LeaseIndex& lease_index, std::string_view queue) {
  DeliveryView view(table, lease_index, queue);
  if (!view.has_queue()) return {};
  const QueueRow& row = view.queue().row;
  Demand demand{.leased = row.leased, .queue = {view.rules().Leasable(view.queue()), TokenBucket(view.queue())}};
  if (demand.queue.tasks == 0) return demand;
  const uint64_t trials_left = kTrialsMax - std::min(kTrialsMax, lease_index.TrialsOf(row.number).size());
  demand.free = row.plain_ready() + std::min(FreeSuspects(&view), trials_left);
  LaneCounter(&view, &demand).Count();
  return demand;
}

}  // namespace fila::queue
